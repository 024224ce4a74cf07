/* oneidctl: the command-line client. */
#include "admin/backup.h"
#include "commands.h"
#include "terminal.h"

#include <base/core_dump.h>
#include <oneid/oneid.h>

#include <signal.h>
#include <stdio.h>
#include <string.h>

static const char INIT_HELP[] =
    "The file (-c FILE) has an example schema, small nodes, a router and a gateway, all on\n"
    "loopback. The keys go into the folder keys beside it. Nothing is overwritten.\n\n"
    "  --port N           the gateway's port; the router and the nodes take the next ones\n"
    "                     (default: 7080, 7001, and 7101 onwards)\n"
    "  --nodes N          the number of nodes (default: 1); from 3 on, each shard has 3 replicas\n"
    "                     oneidctl rebalance adds replicas and shards later\n"
    "  --programme        turn on the example's earning rule for points, and its consents\n";

static const char UP_HELP[] =
    "Starts the processes whose addresses belong to this machine, unless they run already.\n"
    "On a single machine it also makes missing keys, and waits until every shard answers.\n"
    "Logs and pid files are in the data folder: node-1.log, node-1.pid, ...\n"
    "After a failure or Ctrl-C it stops the processes that it has started. After damaged\n"
    "files it fails too, but lets the sound shards serve.\n"
    "Feeds start last; if one fails, the other processes go on.\n\n"
    "  --deadline MS      the time that the start may take (default: 120000)\n";

static const char DOWN_HELP[] = "Stops feeds, gateways, routers, then nodes. Kills a process that "
                                "takes more than 30 seconds.\n\n";

#define TABLE_HELP                                                                                 \
    "  --format FORMAT    table (default), csv or json\n"                                          \
    "  --excel            csv that Excel opens as it is\n"                                         \
    "  --bom              csv: begin with a byte order mark, as --excel does\n"                    \
    "  --encoding NAME    csv: utf-8 (default) or gbk\n"                                           \
    "  --raw              csv: no ' before text that a spreadsheet would run as a formula\n"

static const char LIST_HELP[] =
    "  --limit N          at most N members (default: 100)\n"
    "  --cursor C         continue where an earlier answer ended\n"
    "  --sort MEASURE     a table of those with the greatest values, at most 10000; it takes\n"
    "                     the next options, and no cursor\n"
    "  --ascending        the least values\n"
    "  --fields A,B,...   the columns, as in an export (default: the measure)\n"
    "  --ids NS,NS,...    identities of these namespaces as well\n" TABLE_HELP;

static const char REPORT_HELP[] =
    "  --by A,B,...       up to 4 keys to group by: city, tags, 'stage at 30d ago',\n"
    "                     'order.category(30d)', 'ranges(net, 0, 1000)' (default: one group)\n"
    "  --measure A,B,...  count (default), 'count(COND)', 'sum(order.amount, 90d)', 'avg(M)',\n"
    "                     'min(M)', 'max(M)', 'median(M)', 'percentile(M, 90)', and their ratios\n"
    "  --of EVENT         group the members' events, such as order or order.line. Then keys are\n"
    "                     also order.shop, order.day, 'month_of(order.day)', and measures are\n"
    "                     count, people, 'sum(order.amount)', and arithmetic between them\n"
    "  --during WINDOW    with --of: such as 30d or last_month (default: all kept days)\n"
    "  --where COND       with --of: only such events, as in 'shop = a and amount > 100'\n"
    "  --sort COLUMN      as it is written, or its number; the greatest come first\n"
    "  --ascending        the least come first\n"
    "  --limit N          at most N rows (default: all)\n" TABLE_HELP;

static const char HISTORY_HELP[] =
    "KEY is ns:value or a One-ID. Amounts, lines and points are what is left after refunds.\n\n"
    "  --event A,B,...    only these events (default: all that have history_days)\n"
    "  --limit N          at most N items a page (default: 20; at most 1000)\n"
    "  --cursor C         continue where an earlier page ended\n"
    "  --all              go on to the oldest item\n";

static const char CHECK_HELP[] =
    "The command ends when all is checked, or when it is stuck. --deadline limits each request,\n"
    "and the wait for a replica that does no work.\n\n"
    "  --within MS        end after this time, and say what is not checked\n"
    "  --quick            skip the row check, which reads every row at low priority\n";
static const char EXPORT_HELP[] =
    "  --fields A,B,...   traits, level, tags, channels; one_id always comes first\n"
    "                     Also computed traits, and measures such as count(order, 30d)\n"
    "  --ids NS,NS,...    identities of these namespaces as well (slower: they are not indexed)\n"
    "  --history EVENT    a row for each such event of the members, net of refunds: order\n"
    "  --lines            with --history: a row for each line of these events\n"
    "  --consent NAME     only members with this consent; it is tested again for each page\n"
    "                     It leaves out the numbers and addresses that they have given up\n"
    "  --format FORMAT    jsonl or csv (default: csv if --out ends in .csv, else jsonl)\n"
    "  --excel            csv that Excel opens as it is: Chinese, phones and long ids stay whole\n"
    "  --bom              csv: begin with a byte order mark, as --excel does\n"
    "  --encoding NAME    csv: utf-8 (default) or gbk\n"
    "  --raw              csv: no ' before text that a spreadsheet would run as a formula\n"
    "  --out FILE         write to FILE, not standard output; mode 0600, it holds personal data\n"
    "  --cursor C         continue where an interrupted export ended; with --out, append to FILE\n";

#define EDIT_HELP                                                                                  \
    "  --dry-run          define: count who would enter automations, but change nothing\n"         \
    "  --leave-out        define: these people do not enter\n"

static const char SEGMENT_HELP[] =
    "  segment define NAME EXPR   saves the expression under the name, or replaces it\n"
    "  segment show NAME          shows its expression\n"
    "  segment list [--counts]    lists all segments, optionally with counts\n"
    "  segment drop NAME          deletes it, unless other definitions use it\n"
    "  segment refresh            counts all segments in one pass\n"
    "  segment overlap A B ...    2 to 8 names or expressions: counts each combination\n"
    "  segment sizes [NAME]       shows its size at the end of each day, or that of "
    "all\n\n" EDIT_HELP
    "  --days N           sizes: so many days up to yesterday (default: 30; at most "
    "400)\n" TABLE_HELP;

static const char ACTIVITY_HELP[] =
    "  --days N           so many days up to today (default: 30; at most 400)\n" TABLE_HELP;

static const char UPDATE_HELP[] =
    "Each member gets the changes once. After an interruption, repeat the command: it goes on,\n"
    "and also finds those who have entered since. The changes may be given several times.\n\n"
    "  --tag TAG          add a tag\n"
    "  --untag TAG        remove a tag\n"
    "  --set TRAIT=VALUE  set a trait, or add an element to a set\n"
    "  --unset TRAIT      remove a trait\n"
    "  --add COUNTER=N    add to a counter; N may be negative\n"
    "  --last-day DATE    the last day of the points that --add gives, as YYYY-MM-DD\n"
    "  --job NAME         the job's name; with other changes it is another job\n"
    "  --dry-run          check the changes and count the members, but change nobody\n"
    "  --in-flight N      maximum members in flight (default: 1024)\n";

static const char TRAIT_HELP[] =
    "A computed trait is a named measure. It stands wherever a trait can, and holds for all old\n"
    "data at once. For example: trait define tier 'case points >= 5000: gold, else silver'\n\n"
    "  trait define NAME MEASURE  saves the measure under the name, or replaces it\n"
    "  trait show NAME            shows its measure\n"
    "  trait list                 lists all computed traits with their types\n"
    "  trait drop NAME            deletes it, unless other definitions use it\n\n" EDIT_HELP;

static const char AUTOMATION_HELP[] =
    "An automation gives points, tags and traits, or posts to a webhook, once for each person who\n"
    "meets its condition. A gateway runs it. FILE is YAML or JSON; - is standard input.\n\n"
    "  automation define NAME FILE     starts it, or edits it\n"
    "  automation list                 lists all automations with their states\n"
    "  automation show NAME            shows the people at each step, and its effect\n"
    "  automation pause NAME [REASON]  holds all its steps back\n"
    "  automation resume NAME          goes on with those who are due; lifts the brake for today\n"
    "  automation drop NAME            deletes it; people keep the steps that they had\n\n"
    "  --dry-run          define: check it and count who would begin, but change nothing\n"
    "                     resume: count who would enter, and the overdue steps\n"
    "  --leave-out        resume: those who wait to enter get nothing\n"
    "  --days N           show: the effect up to so many days after a step (default: 7)\n"
    "  --of EVENT.FIELD   show: the effect on this event and field (default: order.amount)\n";

static const char REFUSED_HELP[] =
    "  --keys             group by identity, to find identities that people share\n"
    "  --limit N          at most N lines (default: 100)\n"
    "  --cursor C         continue where an earlier page ended; not with --keys\n";

static const char IGNORED_HELP[] =
    "  ignored list [SOURCE]    count, last time, source and reason of each kind (the default)\n"
    "  ignored clear [SOURCE]   starts the counts anew\n"
    "  The source - stands for events and requests without one.\n\n";

#define PLAN_HELP                                                                                  \
    "  --rate N           MiB a second that a node may fetch, or unlimited (default: 50)\n"        \
    "  --simulate         only show the plan\n"                                                    \
    "  --force            begin although the plan does not fit the nodes' disks or memory\n"
#define TAKES_PLAN (TAKES_RATE | TAKES_SIMULATE | TAKES_FORCE | TAKES_WAIT)

static const char NODE_HELP[] =
    "  node list                        lists the nodes and their replicas\n"
    "  node add ID [ENDPOINT]           adds a node and gives it its share of replicas\n"
    "  node drain ID                    moves all replicas off a node; it stays in the cluster\n"
    "  node remove ID                   moves all replicas off a node, then removes it\n"
    "  node replace OLD NEW [ENDPOINT]  moves OLD's replicas to NEW, then removes OLD\n"
    "  node tasks                       lists node tasks and their progress\n"
    "  node task ID                     shows one task and its moving shards\n"
    "  node cancel ID                   reverts the unfinished moves of a task\n"
    "ENDPOINT is \"tcp://host:port\"; the default comes from the cluster file.\n"
    "A change begins a node task and returns at once. Repeating it names the same "
    "task.\n\n" PLAN_HELP
    "  --wait             wait until the task ends, with progress on standard error; the exit\n"
    "                     status says whether it succeeded\n";

static const char UPGRADE_HELP[] =
    "The last step of an upgrade, once every router and node runs the new release. Afterwards\n"
    "older releases refuse the cluster's data. Needs an admin key.\n\n"
    "  --yes              do not ask for confirmation\n";

static const char REBALANCE_HELP[] =
    "Weighs the shards' bytes and load, and the nodes' weight and zone in the cluster file. Also\n"
    "restores missing replicas. Shows the plan, asks, then begins a node task.\n\n"
    "  --replicas N       give each shard 1, 3 or 5 replicas\n"
    "  --shards N         halve the largest shard until there are N\n" PLAN_HELP
    "  --yes              do not ask for confirmation\n"
    "  --wait             wait until the task ends\n";

static const char SHARD_HELP[] =
    "  shard list       shows each shard's slots, members, bytes, rate, state and nodes\n"
    "  shard split ID   halves one shard: shows the plan, asks, then begins a node "
    "task\n\n" PLAN_HELP "  --yes              do not ask for confirmation\n"
    "  --wait             wait until the task ends\n";

static const char SCHEMA_HELP[] =
    "  schema show [VERSION]     prints the schema in force, or that version, as sections of a\n"
    "                            cluster file\n"
    "  schema diff [[FROM] TO]   shows what the cluster file (-c FILE) would change, and the\n"
    "                            effects; or going back to version TO; or compares two versions\n"
    "  schema apply              changes the running cluster; refuses changes that alter the\n"
    "                            meaning of stored data\n"
    "  schema history            lists the versions, with time, author and changes\n"
    "  schema revert VERSION     applies that version again, with the same preview and refusals\n\n"
    "  --convert      allow a trait's merge policy to change; stored values stay\n"
    "  --replaces N   the version in force; apply needs it after an edit in the console\n"
    "  --yes          do not ask for confirmation\n";

static const char HASH_HELP[] =
    "  hash key-check FILE   prints the key_check of the key in FILE\n"
    "  hash show IDENTITY    prints the hashes of ns:value, by the cluster file and the keys here\n"
    "  hash link             links everybody's values with their hashes; schema apply runs it\n\n"
    "  --cursor C         continue where an interrupted link ended\n";

static const char WATCH_HELP[] =
    "  --fields A,B,...   in place of NAME: changes of traits, counters, level, computed traits,\n"
    "                     'consent(NAME)', 'pending(COUNTER)' or 'id(NS)'\n"
    "  --from WHERE       now (default): new transitions; start: all members first;\n"
    "                     or a cursor from an earlier watch\n"
    "  --cursor-file FILE save the cursor there after each printed batch; a watch\n"
    "                     without --from resumes from it\n"
    "  --token-file FILE  an older name of --cursor-file\n"
    "  --ids NS,NS,...    also print each member's identities of these namespaces\n"
    "  --once             exit when no more transitions are waiting\n"
    "  --stop             stop recording these transitions, for all watchers\n";

static const char WEBHOOK_HELP[] =
    "  webhook list                    shows which gateway delivers each webhook, and its failure\n"
    "  webhook restart NAME start|now  drops its cursor: it sends all members again, or only\n"
    "                                  new transitions; undelivered ones are lost\n"
    "  webhook aside NAME              lists the refused transitions that it has set aside\n"
    "  webhook resend NAME [ONE_ID]    has a gateway send them again\n"
    "  webhook discard NAME [ONE_ID]   drops them\n\n"
    "  --yes              do not ask for confirmation\n";

static const char KEY_HELP[] =
    "  key list                     shows the allowed keys: name, roles, fingerprint, terms\n"
    "  key check [FILE]             finds mistakes in the list, or in a FILE that is to replace "
    "it\n"
    "  key add FILE                 adds the keys in FILE, such as NAME.pub\n"
    "  key add --name NAME          makes a key pair, with the options of keygen, and adds it\n"
    "  key revoke NAME|FINGERPRINT  turns its line into a comment\n"
    "These work on this machine's list. Copy it to the other machines after a change.\n\n"
    "  --all              revoke all keys of that name\n"
    "  --force            revoke the last admin, or a key in use; add a revoked key again\n";

static const char ACCOUNT_HELP[] =
    "  account list                  shows the accounts: name, role, permissions\n"
    "  account add NAME --role ROLE  adds one, and asks for its password\n"
    "  account set NAME              changes its role, or the lists that are given\n"
    "  account password NAME         gives it a new password, and ends its sessions\n"
    "  account remove NAME           removes it, and ends its sessions\n"
    "These work on this machine's file. Copy it to the other consoles' machines after a change.\n\n"
    "  --in-cluster       work on the cluster's directory instead, which all gateways read\n"
    "  --role ROLE        guide (own customers), agent (helps customers), desk (also adjusts),\n"
    "                     analyst (audiences and reports), or admin\n"
    "  --fields A,B,...   it sees only these; see oneidctl keygen --help\n"
    "  --mask A,B,...     it never sees these\n"
    "  --write A,B,...    its tags and imports may name only these\n"
    "  --watch A,B,...    the saved segments and fields that a restricted account may watch\n"
    "  --scope CONDITION  it sees only these people, such as 'guide = g021'\n"
    "  --assign A=X,...   the traits of the people that it enrols\n"
    "  --daily A=N,...    its allowances for a day: counters, enrol, reveal, people\n"
    "  --unrestricted     set: drop the lists and the scope that are not given\n"
    "  --password-stdin   read the password from the first line of standard input\n"
    "  --generate         make a password, and print it\n"
    "  --no-password      only a single-sign-on proxy can sign it in\n";

static const char SOURCE_KEY_HELP[] =
    "  --in-cluster       store the source in the cluster's directory, and print only its key\n"
    "  --rate N           requests and events a second, at each gateway\n"
    "Its permissions are those of an account: see oneidctl account --help.\n";

static const char DIRECTORY_HELP[] =
    "  directory list              shows accounts, sources, webhooks, labels and saved reports\n"
    "  directory import FILE       takes a .yml file of accounts or sources, or a table of guides\n"
    "  directory remove KIND NAME  removes an entry, such as: source east\n"
    "  directory resume            after a restore, lets accounts, sources and webhooks work "
    "again\n"
    "  directory secret            makes the first gateways.secret, or checks this machine's\n"
    "\n"
    "  --dry-run          import: show the entries, and change nothing\n"
    "  --name COLUMN      the table's column with the accounts' names\n"
    "  --role ROLE        of all its rows (default: guide)\n"
    "  --scope CONDITION  such as 'store = {store}', where {store} is the row's cell\n"
    "  --assign A=X,...   such as 'guide={name},store={store}'\n"
    "  --daily A=N,...    as for account; also --fields, --mask and --write\n"
    "  --generate         give a password to each that has none, and print NAME,PASSWORD\n"
    "  --sheet NAME       as for import; also --encoding\n"
    "  --yes              resume: do not ask\n"
    "  --force            secret: replace a lost one. Then set passwords and webhooks again\n";

static const char KEYGEN_HELP[] =
    "  --all              the missing keys of all the processes of the cluster file, and\n"
    "                     admin.key; they are added to its list of allowed keys\n"
    "  --name NAME        one key pair, NAME.key (mode 0600), and NAME.pub;\n"
    "                     prints its line for the list of allowed keys\n"
    "  --roles ROLE,...   the key's roles: reader, writer, admin, node, backup\n"
    "                     (default: node for node-N and router-N, else reader)\n"
    "  --fields A,B,...   the key sees only these: namespaces, traits, events, tag:NAME, tags,\n"
    "                     level, channels, consent:NAME\n"
    "  --mask A,B,...     the key never sees these\n"
    "  --write A,B,...    its events may name only these (default: all that it sees)\n"
    "  --watch A,B,...    the saved segments and fields that a restricted key may watch\n"
    "  --rate N           requests per second, or unlimited (default: 200 for a reader)\n"
    "  --out FOLDER       output folder (default: the cluster file's keys folder, else .)\n";

#define CHANGE_HELP                                                                                \
    "  --preview          show what would happen, and change nothing\n"                            \
    "  --yes              do not ask for confirmation\n"

static const char UNLINK_HELP[] =
    "STAYS and LEAVES are ns:value. STAYS keeps the One-ID. LEAVES become one other person, with\n"
    "the identities that only they connect to STAYS. Events do not join the two "
    "again.\n\n" CHANGE_HELP;
static const char FREE_HELP[] =
    "The old owner keeps all data recorded under it, and cannot get it back.\n\n"
    "  --to ns:value      the new owner; otherwise the next event that names it "
    "decides\n" CHANGE_HELP;
static const char ERASE_HELP[] =
    "Old events of the person are refused from now on; a new one begins a new person.\n\n"
    "  --forever          new events of these identities are refused, too\n" CHANGE_HELP;
static const char LINK_HELP[] =
    "  --force            override limits, bridges: false, frees and erasures, and accept\n"
    "                     an unknown B\n" CHANGE_HELP;

static const char RESUME_HELP[] =
    "Starts the restored cluster, or waits for it: 120 s, or --deadline. Then it offers the later\n"
    "schema, definitions and withdrawals of consent, restarts webhooks, takes a backup, checks\n"
    "the cluster, and lets the automations run. It may be repeated. Run it on a machine on which\n"
    "the restore has run.\n\n"
    "  --hold             no automation runs until --release; send the events again meanwhile\n"
    "  --release          only repeat the remaining withdrawals, and let the automations run\n"
    "  --skip A,B,...     say no to: schema, definitions, withdrawals, webhooks, backup, check\n"
    "  --audit-log FILE   also list the later changes in this audit log, or those of this folder\n"
    "  --delete-old       delete this machine's old folders, if all is well\n"
    "  --yes              do not ask for confirmation\n";

static const char SUPPORT_HELP[] =
    "Writes one zip file with this machine's logs and metrics, also while the cluster is down.\n"
    "It holds only listed fields, and at most 64 MiB. --deadline replaces the 3 s of a request,\n"
    "and the 45 s of the check.\n\n"
    "  --out FILE         the file (default: oneid-support-TIME.zip)\n";

static const char TOP_HELP[] =
    "Troubled nodes and shards come first, then the busiest. q or Ctrl-C quits. Without a\n"
    "terminal, or with --json, it prints one frame after another.\n\n"
    "  --interval N       seconds between frames (default: 2)\n"
    "  --once             print one frame, after one interval\n"
    "  --limit N          at most N nodes and N shards\n";

static const struct command COMMANDS[] = {
    {"init", "", 0, TAKES_INIT, "Write a cluster file and its keys into this folder", INIT_HELP,
     run_init},
    {"up", "", 0, TAKES_DEADLINE, "Start the processes of this machine", UP_HELP, run_up},
    {"down", "", 0, 0, "Stop the processes that up started", DOWN_HELP, run_down},
    {"ps", "", 0, 0, "Show which processes of up are running", NULL, run_ps},
    {"ping", "", 0, TAKES_ROUTER, "Check that every shard answers within a second, or --deadline",
     NULL, run_ping},
    {"status", "", 0, TAKES_ROUTER, "Show the status of routers, nodes and shards", NULL,
     run_status},
    {"top", "", 0, TAKES_ROUTER | TAKES_FRAMES | TAKES_LIMIT,
     "Show nodes, shards, rates, latencies and tasks, live", TOP_HELP, run_live_top},
    {"stats", "", 0, TAKES_ROUTER, "Show counts for the cluster and each shard", NULL, run_stats},
    {"import", "FILE...", 1,
     TAKES_ROUTER | TAKES_REJECTS | TAKES_IN_FLIGHT | TAKES_TABLE | TAKES_PREVIEW | TAKES_YES |
         TAKES_OUT | TAKES_MORE,
     "Import JSON, CSV or .xlsx, also with gzip; - is standard input",
     "All files of one command are one import, which can be undone for 7 days by default.\n\n"
     "  import undo ID     shows what goes, asks, and waits until the import is taken back. It\n"
     "                     needs an admin key, and takes --preview and --yes\n\n"
     "  --map FILE         the input is a table; FILE says what its columns mean\n"
     "  --guess            propose a mapping, check the whole file, and ask\n"
     "  --out FILE         with --guess: save the mapping there\n"
     "  --encoding NAME    utf-8, gbk, big5, windows-1252, ... (default: detected)\n"
     "  --sheet NAME       the sheet of a workbook that has several\n"
     "  --items FILE       the orders' lines are in this second table, as `items` in --map says\n"
     "  --items-sheet NAME its sheet, if it is a workbook that has several\n"
     "  --sort             the rows of an order do not follow each other: bring them together\n"
     "  --expect FIGURES   your shop's own total after refunds, such as amount=56136,orders=313.\n"
     "                     Nothing is sent if the file gives another; `orders` is optional\n"
     "  --envelope FORMAT  canal or debezium: each line is a message with a database's changes\n"
     "  --table PATTERN    with --envelope: the table to read, such as orders or 'shop.orders_*'\n"
     "  --as-of TIME       when the table was exported: the `updated` of orders that have none\n"
     "  --backfill         the rows are history: they let nobody enter an automation\n"
     "  --add-balances     the list's balances lack the points given in oneid: add each, once\n"
     "  --withheld FILE    list the balances that have never counted there, as CSV\n"
     "  --correct          after a wrong mapping: the rows replace what their orders are now\n"
     "  --group            for a large first import: read all files, then send person by person.\n"
     "                     It needs about 400 bytes a row in $TMPDIR or /var/tmp\n"
     "  --no-undo          it cannot be undone, and costs less: for frequent jobs and first loads\n"
     "  --paid             the spends have happened: test no balance, and list the debts\n"
     "  --preview          show the first rows and what the file adds up to; send nothing\n"
     "  --yes              do not ask for confirmation; it passes no stop\n"
     "  --rejects FILE     write refused lines there with line number and reason, and do not fail\n"
     "                     on them (the file holds personal data: mode 0600)\n"
     "  --in-flight N      maximum events in flight (default: adapts to the cluster)\n",
     run_import},
    {"imports", "", 0, TAKES_ROUTER, "List the imports, and until when each can be undone", NULL,
     run_imports},
    {"get", "KEY", 1, TAKES_ROUTER | TAKES_STALE | TAKES_IN_FLIGHT | TAKES_FIELDS,
     "Show a profile, by ns:value or One-ID; - reads keys from standard input",
     "  --fields A,B,...   only these: parts of the profile, measures, computed traits, segments,\n"
     "                     history(EVENT, N), statement\n"
     "  --in-flight N      with -: maximum keys in flight (default: 1024)\n",
     run_get},
    {"why", "A B", 2, TAKES_ROUTER, "Explain why two identities are one person, or are kept apart",
     NULL, run_why},
    {"graph", "KEY", 1, TAKES_ROUTER | TAKES_DOT,
     "Show a person's identities and the messages that link them",
     "  --dot              for Graphviz\n", run_graph},
    {"unlink", "STAYS LEAVES...", 2, TAKES_ROUTER | TAKES_MORE | TAKES_PREVIEW | TAKES_YES,
     "Undo a wrong merge: each person gets their own data back", UNLINK_HELP, run_unlink},
    {"link", "A B", 2, TAKES_ROUTER | TAKES_FORCE | TAKES_PREVIEW | TAKES_YES,
     "Merge two people, also after an unlink", LINK_HELP, run_link},
    {"free", "IDENTITY", 1, TAKES_ROUTER | TAKES_TO | TAKES_PREVIEW | TAKES_YES,
     "Detach a reassigned identity from its old owner", FREE_HELP, run_free},
    {"erase", "KEY", 1, TAKES_ROUTER | TAKES_FOREVER | TAKES_PREVIEW | TAKES_YES,
     "Delete a person and all their data", ERASE_HELP, run_erase},
    {"erased", "KEY", 1, TAKES_ROUTER,
     "Show the receipt of an erase, and which nodes' files are clean", NULL, run_erased},
    {"points", "KEY", 1, TAKES_ROUTER,
     "Show a person's balances, ledger entries and expiring points", NULL, run_points},
    {"consent", "KEY", 1, TAKES_ROUTER,
     "Show what a person has agreed to, and each yes and no with its proof", NULL, run_consent},
    {"history", "KEY", 1, TAKES_ROUTER | TAKES_HISTORY | TAKES_LIMIT | TAKES_CURSOR | TAKES_STALE,
     "Show a person's orders and other events, newest first", HISTORY_HELP, run_history},
    {"count", "EXPR", 1, TAKES_ROUTER | TAKES_EXPLAIN | TAKES_STALE,
     "Count the members that match a segment expression",
     "  --explain          show how the query ran: terms, strategies, times\n", run_count},
    {"list", "EXPR", 1,
     TAKES_ROUTER | TAKES_LIMIT | TAKES_CURSOR | TAKES_STALE | TAKES_SORT | TAKES_FIELDS |
         TAKES_IDS | TAKES_EXPORT,
     "List the One-IDs of matching members, or the best by a measure", LIST_HELP, run_list_or_top},
    {"report", "EXPR", 1,
     TAKES_ROUTER | TAKES_REPORT | TAKES_SORT | TAKES_LIMIT | TAKES_EXPORT | TAKES_STALE,
     "Group matching members or their events, and count, add up and rank them", REPORT_HELP,
     run_report},
    {"activity", "", 0, TAKES_ROUTER | TAKES_DAYS | TAKES_EXPORT,
     "Show events, new members and merges by day and channel", ACTIVITY_HELP, run_activity},
    {"breakdown", "EXPR", 1, TAKES_ROUTER | TAKES_BY | TAKES_STALE,
     "Count matching members per value of a trait or event field",
     "  --by TRAIT[,TRAIT] one or two traits, computed traits, measures, level, tags, channels, "
     "or\n"
     "                     enum fields of events: order.category, or 'order.category(30d)'\n",
     run_breakdown},
    {"export", "EXPR", 1,
     TAKES_ROUTER | TAKES_CURSOR | TAKES_FIELDS | TAKES_EXPORT | TAKES_IDS | TAKES_OUT |
         TAKES_CONSENT | TAKES_EVENTS | TAKES_STALE,
     "Export matching members or their orders, as JSON lines or CSV", EXPORT_HELP, run_export},
    {"update", "EXPR", 1, TAKES_ROUTER | TAKES_UPDATE | TAKES_IN_FLIGHT,
     "Change the tags, traits or counters of matching members, once each", UPDATE_HELP, run_update},
    {"segment", "VERB", 1,
     TAKES_ROUTER | TAKES_MORE | TAKES_COUNTS | TAKES_DAYS | TAKES_EXPORT | TAKES_LEAVE_OUT,
     "Saved segments: define, show, list, drop, refresh, overlap, sizes", SEGMENT_HELP,
     run_segment},
    {"trait", "VERB", 1, TAKES_ROUTER | TAKES_MORE | TAKES_LEAVE_OUT,
     "Computed traits: define, show, list, drop", TRAIT_HELP, run_trait},
    {"automation", "VERB", 1,
     TAKES_ROUTER | TAKES_MORE | TAKES_AUTOMATION | TAKES_DAYS | TAKES_LEAVE_OUT,
     "Automations: define, list, show, pause, resume, drop", AUTOMATION_HELP, run_automation},
    {"watch", "[NAME]", 0, TAKES_ROUTER | TAKES_WATCH | TAKES_IDS | TAKES_FIELDS | TAKES_MORE,
     "Stream the members that enter and exit a saved segment, or changes of fields", WATCH_HELP,
     run_watch},
    {"webhook", "VERB", 1, TAKES_ROUTER | TAKES_MORE | TAKES_YES,
     "The gateways' webhooks: list, restart, aside, resend, discard", WEBHOOK_HELP, run_webhook},
    {"audit", "VERB", 1, TAKES_ROUTER | TAKES_MORE,
     "Show who has exported or updated whom: job, person",
     "  audit job JOB      lists the One-IDs of an export or update; JOB is in the audit log\n"
     "  audit person KEY   lists the jobs that had this person, also before a merge\n",
     run_audit},
    {"refused", "", 0, TAKES_ROUTER | TAKES_LIMIT | TAKES_CURSOR | TAKES_KEYS,
     "List refused identities and tags, with reasons", REFUSED_HELP, run_refused},
    {"ignored", "[VERB]", 0, TAKES_ROUTER | TAKES_MORE,
     "List why events were refused, or parts of them ignored", IGNORED_HELP, run_ignored},
    {"check", "", 0, TAKES_ROUTER | TAKES_QUICK,
     "Check the cluster's health and data consistency, and suggest "
     "fixes",
     CHECK_HELP, run_check},
    {"fix", "", 0, TAKES_ROUTER | TAKES_QUICK,
     "Apply the automatic fixes for the findings of check", CHECK_HELP, run_fix},
    {"support-bundle", "", 0, TAKES_ROUTER | TAKES_OUT,
     "Collect status, configuration and logs, without secrets or personal data", SUPPORT_HELP,
     run_support_bundle},
    {"leader", "SHARD NODE", 2, TAKES_ROUTER, "Transfer the leadership of a shard to a node", NULL,
     run_leader},
    {"node", "VERB", 1, TAKES_ROUTER | TAKES_MORE | TAKES_PLAN,
     "Nodes: list, add, drain, remove, replace, tasks, task, cancel", NODE_HELP, run_node},
    {"rebalance", "", 0, TAKES_ROUTER | TAKES_PLAN | TAKES_SHAPE | TAKES_YES,
     "Even out the nodes, or change the number of replicas or shards", REBALANCE_HELP,
     run_rebalance},
    {"shard", "VERB", 1, TAKES_ROUTER | TAKES_MORE | TAKES_PLAN | TAKES_YES, "Shards: list, split",
     SHARD_HELP, run_shard},
    {"schema", "VERB", 1, TAKES_ROUTER | TAKES_MORE | TAKES_YES | TAKES_CONVERT,
     "The running cluster's schema: show, diff, apply, history, revert", SCHEMA_HELP, run_schema},
    {"hash", "VERB", 1, TAKES_ROUTER | TAKES_MORE | TAKES_CURSOR,
     "Hashed identities: key-check, show, link", HASH_HELP, run_hash},
    {"upgrade", "", 0, TAKES_ROUTER | TAKES_YES,
     "Switch the cluster to the newest rules that all its processes support", UPGRADE_HELP,
     run_upgrade},
    /* backup_hand_over runs these two. */
    {"backup", "[VERB] URL", 1, TAKES_MORE, "Backups: run, list, verify, plan, salvage",
     BACKUP_HELP, NULL},
    {"restore", "URL", 1, TAKES_MORE,
     "Found a new cluster from a backup, at any time that it covers", RESTORE_HELP, NULL},
    {"resume", "", 0, TAKES_ROUTER | TAKES_RESUME | TAKES_YES,
     "Do the steps that follow a restore, and list what is left", RESUME_HELP, run_resume},
    {"key", "VERB", 1,
     TAKES_ROUTER | TAKES_MORE | TAKES_KEYGEN | TAKES_FIELDS | TAKES_OUT | TAKES_FORCE,
     "The list of allowed keys: list, check, add, revoke", KEY_HELP, run_key},
    {"keygen", "", 0, TAKES_KEYGEN | TAKES_FIELDS | TAKES_OUT,
     "Generate keys for people, applications and processes", KEYGEN_HELP, run_keygen},
    {"account", "VERB", 1,
     TAKES_MORE | TAKES_ACCOUNT | TAKES_FIELDS | TAKES_SCOPE | TAKES_IN_CLUSTER | TAKES_ROUTER,
     "The console's accounts: list, add, set, password, remove", ACCOUNT_HELP, run_account},
    {"source-key", "NAME public|write,read,...", 2,
     TAKES_KEYGEN | TAKES_FIELDS | TAKES_SCOPE | TAKES_IN_CLUSTER | TAKES_ROUTER,
     "Generate a key for an application that uses a gateway", SOURCE_KEY_HELP, run_source_key},
    {"directory", "VERB", 1,
     TAKES_MORE | TAKES_ROUTER | TAKES_ROSTER | TAKES_FIELDS | TAKES_SCOPE | TAKES_YES |
         TAKES_FORCE,
     "Accounts and sources in the cluster: list, import, remove, resume", DIRECTORY_HELP,
     run_directory},
    {"config", "", 0, 0, "Print the cluster file's processes and data folder, for scripts", NULL,
     run_config},
    {NULL, NULL, 0, 0, NULL, NULL, NULL},
};

static int run(const struct options *o)
{
    if (o->version) {
        (void)printf("oneidctl %s\n", oneid_version());
        return EXIT_OK;
    }
    if (!o->help && o->command->run)
        return o->command->run(o);
    if (o->command)
        usage_print_command(o->command);
    else
        usage_print(COMMANDS);
    return EXIT_OK;
}

int main(int argc, char **argv)
{
    core_dump_disable();
    struct options o;
    struct error err;
    (void)signal(SIGPIPE, SIG_IGN);
    if (argc > 1 && strcmp(argv[1], "--complete") == 0) { /* for the scripts in tools/manual */
        complete_print(COMMANDS, argc - 2, argv + 2);
        return EXIT_OK;
    }
    backup_hand_over(argc, argv);
    if (options_parse(argc, argv, COMMANDS, &o, &err) != ERR_OK) {
        (void)fprintf(stderr, "oneidctl: %s\nTry: oneidctl %s%s--help\n", err.msg,
                      o.command ? o.command->name : "", o.command ? " " : "");
        return EXIT_USAGE;
    }
    terminal_guard();
    int rc = run(&o);
    if (fflush(stdout) != 0 || ferror(stdout)) {
        (void)fprintf(stderr, "oneidctl: standard output cannot be written\n");
        return EXIT_PROBLEM;
    }
    return rc;
}
