// needs: root by-name
/** Compose has the specification's JSON Schema inside its program. */
import "./new_runtimes.ts";
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { protectionNamedBy } from "../../src/base/mod.ts";
import { COMPOSE_FIELDS } from "../../src/clients/spec/compose_fields.ts";
import { RELEASE, unpackedTree } from "../lab/cluster/programs.ts";

/** The fields that have nothing to do with networks. A new field of the specification fails the test until it is in one list. */
const OTHERS = {
  service:
    `annotations attach blkio_config build cap_add cap_drop cgroup cgroup_parent command configs cpu_count cpu_percent cpu_period
    cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpus cpuset credential_spec depends_on develop device_cgroup_rules devices entrypoint
    env_file environment extends gpus group_add image init ipc isolation label_file labels logging mem_limit mem_reservation mem_swappiness
    memswap_limit models oom_kill_disable oom_score_adj pid pids_limit platform post_start pre_stop privileged profiles provider pull_policy
    pull_refresh_after read_only restart runtime secrets security_opt shm_size stdin_open stop_grace_period stop_signal storage_opt tmpfs tty
    ulimits use_api_socket user userns_mode uts volumes volumes_from working_dir`,
  deploy: "labels resources restart_policy rollback_config update_config",
};

Deno.test("apply knows each field of the Compose specification that concerns networks", async () => {
  const [path] = globSync(
    `${await unpackedTree("--host-programs", RELEASE)}/usr/lib*/docker/cli-plugins/docker-compose`,
  );
  const program = readFileSync(path);
  const start = program.lastIndexOf("{", program.indexOf('"compose_spec.json"'));
  const schema = JSON.parse(program.subarray(start, program.indexOf("\n}", start) + 2).toString());
  const { network, service, deployment } = schema.definitions ?? schema.$defs;
  const objectOf = ({ oneOf }) => oneOf.find(({ type }) => type === "object");
  const { ipam } = network.properties;
  const objects = {
    network,
    ipam,
    pool: ipam.properties.config.items,
    service,
    place: objectOf(Object.values(objectOf(service.properties.networks).patternProperties)[0]),
    port: objectOf(service.properties.ports.items),
    deploy: deployment,
  };
  for (const [kind, fields] of Object.entries(COMPOSE_FIELDS)) {
    const known = [...Object.keys(fields), ...OTHERS[kind]?.split(/\s+/) ?? []];
    const specified = Object.keys(objects[kind].properties);
    assert.deepEqual(specified.filter((field) => !known.includes(field)), [], kind);
    assert.deepEqual(known.filter(protectionNamedBy), kind === "network" ? ["internal"] : [], kind);
    if (RELEASE === "sid") {
      assert.deepEqual(Object.keys(fields).filter((field) => !specified.includes(field)), [], kind);
    }
  }
});
