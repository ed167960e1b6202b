x-member: &member
  image: redis:7.0
  user: redis
  restart: unless-stopped
  environment:
    HOST: ${HOST:?}
    FIRST_HOST: ${FIRST_HOST:?}
    REDISCLI_AUTH: ${PASSWORD:?}
  labels:
    # Each host runs this file on purpose, and the members find each other by name.
    agent.replica: "true"
    agent.dynamic-address: "true"
  networks: [cache]

services:
  redis:
    <<: *member
    hostname: redis-${HOST}
    command: sh /start.sh redis
    volumes: ["./start.sh:/start.sh:ro", "redis:/data"]
  sentinel:
    <<: *member
    hostname: sentinel-${HOST}
    command: sh /start.sh sentinel
    volumes: ["./start.sh:/start.sh:ro", "sentinel:/data"]

volumes:
  redis:
  sentinel:

networks:
  cache: { external: true }
