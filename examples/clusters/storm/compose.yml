# Submit a topology with `storm jar`, from a service of this project. The image finds "zookeeper" and "nimbus" by name.
# There is one ZooKeeper and one Nimbus, so lost workers are not replaced while their host is down.
name: storm

x-storm: &storm
  image: ${REGISTRY:-docker.io/library}/storm:2.8.3
  restart: unless-stopped

# Each port is a slot for one worker.
x-supervisor: &supervisor
  <<: *storm
  command: [storm, supervisor, -c, "supervisor.slots.ports=[6700]"]
  depends_on: [nimbus]

services:
  zookeeper:
    image: ${REGISTRY:-docker.io/library}/zookeeper:3.9
    restart: unless-stopped
    volumes: [zookeeper:/data, zookeeper-log:/datalog]
    x-provision: {constraints: [[hostname, IS, "${HOST1:-agent1}"]]}
  nimbus:
    <<: *storm
    command: [storm, nimbus]
    depends_on: [zookeeper]
    volumes: [nimbus:/data]
    x-provision: {constraints: [[hostname, IS, "${HOST1:-agent1}"]]}
  supervisor1:
    <<: *supervisor
    volumes: [supervisor1:/data]
    x-provision: {constraints: [[hostname, IS, "${HOST1:-agent1}"]]}
  supervisor2:
    <<: *supervisor
    volumes: [supervisor2:/data]
    x-provision: {constraints: [[hostname, IS, "${HOST2:-agent2}"]]}
  supervisor3:
    <<: *supervisor
    volumes: [supervisor3:/data]
    x-provision: {constraints: [[hostname, IS, "${HOST3:-agent3}"]]}

volumes: {zookeeper: {}, zookeeper-log: {}, nimbus: {}, supervisor1: {}, supervisor2: {}, supervisor3: {}}
