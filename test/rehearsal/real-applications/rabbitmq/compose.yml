services:
  # RabbitMQ stores its data under its host name. There is no `hostname` here, so the cluster must keep the name.
  broker:
    image: ${REGISTRY}/rabbitmq:${TAG}
    restart: unless-stopped
    ports:
      - "0.0.0.0:5672:5672"
      - "15672:15672"
    environment:
      RABBITMQ_DEFAULT_USER: orders
      RABBITMQ_DEFAULT_PASS: ${PASSWORD}
    healthcheck:
      test: rabbitmq-diagnostics -q ping
      interval: 30s
      timeout: 30s
      retries: 3
    volumes:
      - data:/var/lib/rabbitmq

volumes:
  data:
