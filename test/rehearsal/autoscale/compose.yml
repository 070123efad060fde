name: elastic

x-python: &python
  image: ${REGISTRY}/python:3.13-slim
  init: true
  volumes:
    - ./serve.py:/serve.py:ro

services:
  # Four instances reserve most of the ten CPUs that an agent offers.
  web:
    <<: *python
    command: [python, /serve.py, "0"]
    ports: ["8000:5000"]
    deploy: {resources: {reservations: {cpus: "2"}}}
    x-provision:
      autoscale: {max: 8, requests: 10, shrinkAfter: 30s}

  # Uses 4 ms of CPU for each request. With a small reservation, a busy machine would not grant it that much.
  render:
    <<: *python
    command: [python, /serve.py, "0.004"]
    ports: ["8001:5000"]
    deploy: {resources: {reservations: {cpus: "0.5"}}}
    x-provision:
      autoscale: {max: 2, cpus: 0.08, shrinkAfter: 30s}
