/** A form for the common fields of an app. Other fields in the JSON are left unchanged. */
import { useRef } from "preact/hooks";
import { type Json, type JsonObject, newAppTemplate, valueAt, withValue } from "../../shared/definition.ts";
import {
  ChoiceField,
  CommandField,
  type Draft,
  ListField,
  NumberField,
  PairsField,
  TextField,
} from "./fields.tsx";

interface AppFormProps {
  readonly draft: Draft;
  /** False for an existing app, whose id cannot be edited. */
  readonly isNew: boolean;
}

export function AppForm({ draft, isNew }: AppFormProps) {
  const { args } = draft.definition;
  const hasArgs = Array.isArray(args) && args.length > 0;
  const hint = hasArgs
    ? `leave empty: this app uses args (edit them in the JSON tab): ${JSON.stringify(args)}`
    : "run by /bin/sh";
  return (
    <>
      <fieldset>
        <legend>General</legend>
        <TextField draft={draft} path="/id" label="ID" hint="/group/name" isFixed={!isNew} />
        <CommandField draft={draft} path="/cmd" hint={hint} />
        <NumberField draft={draft} path="/instances" label="Instances" />
        <NumberField draft={draft} path="/cpus" label="CPUs per instance" />
        <NumberField draft={draft} path="/mem" label="Memory per instance (MB)" />
        <NumberField draft={draft} path="/disk" label="Disk per instance (MB)" />
      </fieldset>
      <ContainerFields draft={draft} />
      <Ports draft={draft} />
      <PairsField draft={draft} path="/env" label="Environment" />
      <PairsField draft={draft} path="/labels" label="Labels" />
      <ListField
        draft={draft}
        path="/healthChecks"
        label="Health checks"
        fresh={{ protocol: "HTTP", path: "/", portIndex: 0 }}
      >
        {(check) => <HealthCheckFields check={check} />}
      </ListField>
      <fieldset>
        <legend>Upgrade strategy</legend>
        <NumberField
          draft={draft}
          path="/upgradeStrategy/minimumHealthCapacity"
          label="Minimum health capacity"
          hint="0 to 1"
        />
        <NumberField
          draft={draft}
          path="/upgradeStrategy/maximumOverCapacity"
          label="Maximum over capacity"
          hint="0 to 1"
        />
        <NumberField
          draft={draft}
          path="/upgradeStrategy/deadlineSeconds"
          label="Deployment deadline (s)"
          hint="0: no limit"
        />
        <NumberField
          draft={draft}
          path="/upgradeStrategy/maxFailures"
          label="Maximum failed instances"
          hint="0: no limit"
        />
        <ChoiceField
          draft={draft}
          path="/upgradeStrategy/onFailure"
          label="On failure"
          choices={[
            ["rollback", "roll back"],
            ["hold", "hold (leave as is)"],
            ["suspend", "suspend the app"],
          ]}
        />
        <NumberField
          draft={draft}
          path="/upgradeStrategy/drainSeconds"
          label="Drain timeout (s)"
          hint="empty: cluster default"
        />
        <NumberField
          draft={draft}
          path="/upgradeStrategy/canary/instances"
          label="Canary instances"
          hint="empty: no canary"
        />
        <NumberField
          draft={draft}
          path="/upgradeStrategy/canary/holdSeconds"
          label="Canary hold (s)"
          hint="empty: promote manually"
        />
      </fieldset>
    </>
  );
}

function ContainerFields({ draft }: { draft: Draft }) {
  const hasContainer = valueAt(draft.definition, "/container") !== undefined;
  const typed: Draft = {
    ...draft,
    change: (next) => draft.change(withType(withoutStaleDigest(draft.definition, next))),
  };
  // Remember the port mappings, so that they can be restored. Selecting "host" networking removes them, and arrow keys
  // select it in passing on the way to another mode.
  const mapped = useRef<Json | undefined>(undefined);
  if (!usesHostNetwork(draft.definition))
    mapped.current = valueAt(draft.definition, "/container/portMappings");
  return (
    <>
      <fieldset>
        <legend>Container</legend>
        <TextField draft={typed} path="/container/docker/image" label="Docker image" hint="optional" />
        <ChoiceField
          draft={{ ...draft, change: (next) => draft.change(adaptToNetworkMode(next, mapped.current)) }}
          path="/networks/0/mode"
          label="Network"
          choices={[
            ["host", "host"],
            ["container/bridge", "bridge (mapped ports)"],
            ["container", "named network"],
          ]}
        />
        {valueAt(draft.definition, "/networks/0/mode") === "container" ? (
          <TextField draft={draft} path="/networks/0/name" label="Network name" />
        ) : null}
      </fieldset>
      {hasContainer ? (
        <ListField
          draft={draft}
          path="/container/volumes"
          label="Volumes"
          fresh={{ containerPath: "/data", hostPath: "/data", mode: "RW" }}
        >
          {(volume) => <VolumeFields volume={volume} />}
        </ListField>
      ) : null}
    </>
  );
}

const volumeKinds = ["persistent", "groupVolume", "external", "secret", "hostPath"] as const;

function VolumeFields({ volume }: { volume: Draft }) {
  // Remember the volume's kind. Clearing an input removes the key that determines the kind, but the input must stay
  // visible for the new value.
  const lastKind = useRef<(typeof volumeKinds)[number]>("hostPath");
  const kind = volumeKinds.find((key) => key in volume.definition) ?? lastKind.current;
  lastKind.current = kind;
  return (
    <>
      <TextField draft={volume} path="/containerPath" label="Container path" />
      {kind === "hostPath" ? <TextField draft={volume} path="/hostPath" label="Host path" /> : null}
      {kind === "persistent" ? (
        <NumberField draft={volume} path="/persistent/size" label="Persistent size (MB)" />
      ) : null}
      {kind === "groupVolume" ? (
        <TextField draft={volume} path="/groupVolume/name" label="Group volume" />
      ) : null}
      {kind === "external" ? <TextField draft={volume} path="/external/name" label="Docker volume" /> : null}
      {kind === "secret" ? (
        <TextField draft={volume} path="/secret" label="Secret" />
      ) : (
        <ChoiceField
          draft={volume}
          path="/mode"
          label="Access"
          choices={[
            ["RW", "read and write"],
            ["RO", "read only"],
          ]}
        />
      )}
    </>
  );
}

/** Docker ignores the tag of `NAME:TAG@DIGEST`, so editing the tag drops the digest. */
function withoutStaleDigest(before: JsonObject, after: JsonObject): JsonObject {
  const path = "/container/docker/image";
  const [was = [], now = []] = [before, after].map((one) => String(valueAt(one, path) ?? "").split("@"));
  return now[1] && now[1] === was[1] && now[0] !== was[0] ? withValue(after, path, now[0]) : after;
}

/** Sets the container type to DOCKER if there is an image and no type. Removes the type if there is no image. */
function withType(definition: JsonObject): JsonObject {
  const hasImage = valueAt(definition, "/container/docker/image") !== undefined;
  if (!hasImage) return withValue(definition, "/container/type", undefined);
  if (valueAt(definition, "/container/type") !== undefined) return definition;
  // Drop the placeholder command of a new app, which would override the image's default command.
  const own = definition.cmd === newAppTemplate.cmd ? withValue(definition, "/cmd", undefined) : definition;
  return withValue(own, "/container/type", "DOCKER");
}

const usesHostNetwork = (definition: JsonObject): boolean =>
  !String(valueAt(definition, "/networks/0/mode") ?? "host").startsWith("container");

/**
 * Converts a port mapping to a port definition. It keeps the service port, name and labels, by which proxies and checks
 * find it.
 */
const toPortDefinition = ({
  containerPort: _in,
  hostPort: _on,
  servicePort = 0,
  ...rest
}: JsonObject): JsonObject => ({ port: servicePort, ...rest });

/**
 * Converts a port definition to a mapping. If it matches one of the previous mappings in `before`, its container and
 * host ports are restored.
 */
function toPortMapping({ port = 0, ...rest }: JsonObject, at: number, before: Json | undefined): JsonObject {
  const was: JsonObject | undefined = Array.isArray(before) ? before[at] : undefined;
  const isSame = was !== undefined && (was.servicePort ?? 0) === port && was.name === rest.name;
  const { containerPort = 0, hostPort } = isSame ? was : { hostPort: 0 };
  const ends: JsonObject = hostPort === undefined ? { containerPort } : { containerPort, hostPort };
  return { ...ends, servicePort: port, ...rest };
}

/**
 * Converts the ports to suit the network mode: host networking uses port definitions, and other modes use port
 * mappings. Only the "container" mode keeps a network name.
 */
function adaptToNetworkMode(definition: JsonObject, mapped: Json | undefined): JsonObject {
  const asBefore = (port: JsonObject, at: number): JsonObject => toPortMapping(port, at, mapped);
  const [own, others, convert] = usesHostNetwork(definition)
    ? (["/portDefinitions", "/container/portMappings", toPortDefinition] as const)
    : (["/container/portMappings", "/portDefinitions", asBefore] as const);
  const ports = valueAt(definition, others);
  const without = withValue(definition, others, undefined);
  const found =
    Array.isArray(ports) && ports.length > 0 ? withValue(without, own, ports.map(convert)) : without;
  const isNamed = valueAt(definition, "/networks/0/mode") === "container";
  return isNamed ? found : withValue(found, "/networks/0/name", undefined);
}

function Ports({ draft }: { draft: Draft }) {
  const protocols = [
    ["tcp", "TCP"],
    ["udp", "UDP"],
    ["udp,tcp", "both"],
  ] as const;
  if (usesHostNetwork(draft.definition))
    return (
      <ListField draft={draft} path="/portDefinitions" label="Ports" fresh={{ port: 0, protocol: "tcp" }}>
        {(port) => (
          <>
            <NumberField draft={port} path="/port" label="Service port" hint="0: any" />
            <ChoiceField draft={port} path="/protocol" label="Protocol" choices={protocols} />
            <TextField draft={port} path="/name" label="Name" />
          </>
        )}
      </ListField>
    );
  return (
    <ListField
      draft={draft}
      path="/container/portMappings"
      label="Ports"
      fresh={{ containerPort: 80, hostPort: 0, protocol: "tcp" }}
    >
      {(port) => (
        <>
          <NumberField draft={port} path="/containerPort" label="Container port" />
          <NumberField draft={port} path="/hostPort" label="Host port" hint="0: any" />
          <NumberField draft={port} path="/servicePort" label="Service port" />
          <ChoiceField draft={port} path="/protocol" label="Protocol" choices={protocols} />
          <TextField draft={port} path="/name" label="Name" />
        </>
      )}
    </ListField>
  );
}

function HealthCheckFields({ check }: { check: Draft }) {
  const protocol = valueAt(check.definition, "/protocol");
  const protocols = ["HTTP", "HTTPS", "TCP", "COMMAND", "MESOS_HTTP", "MESOS_HTTPS", "MESOS_TCP"];
  // A check has either `port` or `portIndex`. While the field is empty it has neither, so remember which field to show.
  const isByNumber = useRef(false);
  if (valueAt(check.definition, "/portIndex") !== undefined) isByNumber.current = false;
  if (valueAt(check.definition, "/port") !== undefined) isByNumber.current = true;
  return (
    <>
      <ChoiceField
        draft={check}
        path="/protocol"
        label="Protocol"
        choices={protocols.map((name) => [name, name])}
      />
      {protocol === "COMMAND" ? (
        <CommandField draft={check} path="/command/value" />
      ) : isByNumber.current ? (
        <NumberField draft={check} path="/port" label="Port number" />
      ) : (
        <NumberField draft={check} path="/portIndex" label="Port index" hint="starts at 0" />
      )}
      {String(protocol).includes("HTTP") ? <TextField draft={check} path="/path" label="Path" /> : null}
      <NumberField draft={check} path="/gracePeriodSeconds" label="Grace period (s)" />
      <NumberField draft={check} path="/intervalSeconds" label="Interval (s)" />
      <NumberField draft={check} path="/timeoutSeconds" label="Timeout (s)" />
      <NumberField draft={check} path="/maxConsecutiveFailures" label="Max consecutive failures" />
    </>
  );
}
