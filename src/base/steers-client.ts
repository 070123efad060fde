/** Variables that are meant for a container or a build, and would act on the docker client if they stood in its environment. */

/** Those of the loader, a shell that starts the client, Go's runtime, TLS and proxies. */
export const steersProgram = (name: string): boolean =>
  /^(PATH|HOME|IFS|ENV|PS4|SHELLOPTS|BASH.*|XDG_.*|SSL_CERT_(FILE|DIR)|SSLKEYLOGFILE|LD_.*|.*_proxy|GO(DEBUG|GC|MAXPROCS|MEMLIMIT|TRACEBACK))$/i.test(
    name,
  );

/** With all that Docker or Go may come to heed, for a stranger's variables. Go's own have no "_" in their names. */
export const steersClient = (name: string): boolean =>
  steersProgram(name) || /^(DOCKER_.*|GO(LANG_.*|[^_]*))$/i.test(name);
