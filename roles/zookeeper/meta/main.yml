dependencies:
  - tls-common
