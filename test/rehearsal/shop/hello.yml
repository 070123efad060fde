id: hello
cpus: 0.1
mem: 32
container:
  type: DOCKER
  docker: {image: provision/hello, network: BRIDGE, portMappings: [{containerPort: 3000, hostPort: 0}]}
