# Build it with: ./scripts/build && docker build -f Containerfile -t localhost/agent dist
# examples/container/compose.yaml has the mounts and capabilities that the agent needs.
FROM docker.io/library/debian:12-slim
COPY agent /usr/bin/agent
# Tells the agent to check the container's options, under any runtime.
ENV container=oci
ENTRYPOINT ["/usr/bin/agent"]
CMD ["run"]
