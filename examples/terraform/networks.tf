locals {
  # The networks by name, with the fields of a file for `agent apply`.
  networks = {
    shop = {
      encrypted     = true
      defaultAction = "deny"
      rules = [
        { from = "any", to = "web", ports = [80] },
        { from = "web", to = "db", ports = [5432] },
      ]
      # An omitted field is neither reset nor checked for drift, so list the empty ones too.
      routes   = []
      services = []
      records  = []
    }
  }
}
