services:
  rabbit:
    image: rabbitmq:3.10-management
    # RabbitMQ names its node after this, and the peers find it by a reverse lookup.
    hostname: mq-${HOST:?}
    restart: unless-stopped
    environment:
      RABBITMQ_ERLANG_COOKIE: ${COOKIE:?}
      RABBITMQ_DEFAULT_USER: admin
      RABBITMQ_DEFAULT_PASS: ${PASSWORD:?}
    volumes: ["./rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf:ro", "data:/var/lib/rabbitmq"]
    networks: [mq]

volumes:
  data:

networks:
  mq: { external: true }
