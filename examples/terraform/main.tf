terraform {
  required_version = ">= 1.4"
}

locals {
  specification = {
    set      = "terraform"
    networks = [for name, fields in local.networks : merge(fields, { name = name })]
  }
}

# This resource only removes its network. It is separate, so that editing a network never recreates it.
resource "terraform_data" "network" {
  for_each = toset(keys(local.networks))

  provisioner "local-exec" {
    when        = destroy
    environment = { NETWORK = each.key }
    # The network may have been removed by hand, or never created.
    command = <<-END
      set -e
      networks=$(agent network ls --json)
      exists=$(printf %s "$networks" | jq 'any(.items[]; .name == env.NETWORK)')
      if [ "$exists" = true ]; then agent network rm "$NETWORK"; fi
    END
  }
}

# Replacing this resource runs `agent apply`, which updates the networks in place.
resource "terraform_data" "apply" {
  count            = length(local.networks) > 0 ? 1 : 0
  depends_on       = [terraform_data.network]
  triggers_replace = local.specification

  provisioner "local-exec" {
    environment = { SPECIFICATION = jsonencode(local.specification) }
    command     = "printenv SPECIFICATION | agent apply -"
  }
}

output "specification" {
  description = "The input for `agent apply --check -`, which finds drift."
  value       = jsonencode(local.specification)
}
