/** `provision db`: the databases on the replicated PostgreSQL hosts. */
import type { Command } from "../../io.ts";
import { allowDataLoss } from "../../options/data-loss-option.ts";
import { badUsage } from "../../options/parse-options.ts";
import { marathonCommand } from "../marathon/marathon-command.ts";
import { parseRestoreTime } from "./restore-time.ts";

const yes = { long: "yes", short: "y", help: "do not ask for confirmation" };
const jsonResult = { long: "json", help: "print the result as JSON" };
const actions = () => import("./db-actions.ts");

export const dbCommand: Command = marathonCommand({
  name: "db",
  subcommands: {
    list: {
      takes: "",
      summary: "List the databases, their hosts and the recovery window",
      specs: [{ long: "json", help: "print JSON" }],
      load: async () => (await actions()).listDatabases,
    },
    psql: {
      takes: "ID [-- ARG…]",
      summary: "Run psql as the database's owner and exit with its code",
      specs: [
        { long: "no-tty", help: "do not allocate a terminal" },
        { long: "no-stdin", help: "do not read standard input; implies --no-tty" },
      ],
      load: async () => (await actions()).openPsql,
    },
    switchover: {
      takes: "",
      summary: "Make a replica the primary; all databases pause for a few seconds",
      specs: [
        { long: "to", takes: "HOST", help: "the new primary (default: a replica that is up to date)" },
        jsonResult,
      ],
      load: async () => (await actions()).switchOver,
    },
    restore: {
      takes: "ID",
      summary: "Switch a database to its data at an earlier time; its current data is kept",
      specs: [
        { long: "time", takes: "TIME", help: 'the time with its zone, such as "2027-01-05 14:30:00 +01:00"' },
        { long: "latest", help: "restore a database that the hosts lack, to the end of its backups" },
        yes,
        jsonResult,
      ],
      check(_words, options) {
        const time = options.value("time");
        if ((time !== undefined) === options.has("latest"))
          throw badUsage(
            "db restore needs either --time or --latest",
            undefined,
            "provision db restore --help",
          );
        if (time !== undefined) parseRestoreTime(time);
      },
      load: async () => (await actions()).restoreDatabase,
    },
    import: {
      takes: "ID",
      summary: "Move the data of a PostgreSQL container to the database hosts; its volume is kept",
      specs: [
        { long: "file", takes: "DUMP", help: "replace a database's data with this plain SQL dump instead" },
        { long: "force", help: "leave the container's other databases, roles and settings behind" },
        yes,
      ],
      load: async () => (await import("./db-import.ts")).importDatabase,
    },
    backup: {
      takes: "",
      summary: "Back up all databases now",
      specs: [jsonResult],
      load: async () => (await actions()).backUpDatabases,
    },
    verify: {
      takes: "",
      summary: "Restore the newest backup to a scratch server and check it",
      specs: [jsonResult],
      load: async () => (await actions()).verifyBackup,
    },
    delete: {
      takes: "ID",
      summary: "Permanently delete a service's database, or one that a restore or an import replaced",
      specs: [
        { long: "replaced", takes: "NAME", help: "delete only this replaced database" },
        yes,
        allowDataLoss,
        jsonResult,
      ],
      load: async () => (await actions()).deleteDatabase,
    },
  },
  synonyms: {
    ls: "list",
    status: "list",
    shell: "psql",
    connect: "psql",
    failover: "switchover",
    rm: "delete",
    drop: "delete",
  },
});
