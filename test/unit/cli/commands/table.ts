/** A successful use of each command, in the order in which they run against one cluster. `workspace.ts` has the files and variables. */

export interface CommandRow {
  /** The words after `lockkeeper`, for a shell. */
  readonly run: string
  /** Must match stdout. Its named groups become variables of the later rows. */
  readonly prints: RegExp
  /** The command runs again with `--json`. Each line must then be JSON, and this must match. */
  readonly json?: RegExp
  /** The command runs until it is interrupted: at once, or by a later row that `stops` this name. */
  readonly until?: 'printed' | 'holders' | 'nodes'
  readonly stops?: 'holders' | 'nodes'
  /** This file is removed before the command runs. */
  readonly removes?: string
  /** The command is repeated until it succeeds, because it depends on what a node does in the background. */
  readonly isPolled?: true
  /** Says why only the tier `integrations` runs it. */
  readonly isSlow?: string
}

const SETTING_UP: CommandRow[] = [
  { run: 'help members add', prints: /^Usage: lockkeeper members add/ },
  { run: 'completion bash', prints: /^complete .* lockkeeper$/m },
  { run: 'complete -- mem', prints: /^members\t/m },
  { run: 'config check one.yaml', prints: /^ {2}tickMs: 10$/m, json: /"tickMs":10,/ },
  { run: 'certs init --config one.yaml', prints: /^The certificates are written/ },
  { run: 'certs node 2 --config two.yaml', prints: /certs\/nodes\/2$/m },
  { run: 'certs client billing --role payments', prints: /certs\/clients\/billing$/m },
  { run: 'certs renew certs/clients/billing', prints: /^$/ },
  { run: 'certs show certs/clients/billing', prints: /billing.*payments/ },
  { run: 'init --config one.yaml --node 1', prints: /^Node 1 may found cluster shop/ },
  { run: 'serve --config one.yaml --node 1', prints: /is ready/, until: 'nodes' },
  { run: 'status --wait 1m', prints: /^Cluster shop: node 1 is the leader/, json: /"role":"leader"/ },
  { run: 'health --config one.yaml --node 1', prints: /ready/, isPolled: true },
]

const LOCKS: CommandRow[] = [
  { run: `lock report -- sh -c 'echo "token $LOCKKEEPER_TOKEN"'`, prints: /^token \d+\n$/ },
  { run: 'once charge -- echo charged', prints: /^charged\n$/ },
  {
    run: `elect boss host-a --ttl 5m -- sh -c 'echo leads; exec sleep 600'`,
    prints: /leads/,
    until: 'holders',
  },
  {
    run: `group join team --data host-b --ttl 4m -- sh -c 'echo joined; exec sleep 600'`,
    prints: /joined/,
    until: 'holders',
  },
  { run: 'group list team', prints: /host-b/, json: /"host-b"/ },
  { run: 'group watch team', prints: /host-b/, json: /"host-b"/, until: 'printed' },
  { run: 'watch boss', prints: /boss/, json: /"host-a"/, until: 'printed' },
  { run: 'top', prints: /boss/ },
  { run: 'locks', prints: /^boss .*^team /ms, json: /"name":"boss"/ },
  { run: 'show boss', prints: /host-a/, json: /"host-a"/ },
  { run: 'why boss', prints: /boss.*held/s },
  { run: 'sessions', prints: /^ *(?<SESSION>\d+) .* 4m 0s +[34]m/m, json: /"ttlMs":300000/ },
  { run: 'results', prints: /^Stored results: 1,/, json: /"count":1\b/ },
  { run: 'results forget nothing/', prints: /^No key that begins with "nothing\/" is done/ },
  { run: `once refund --strict -- sh -c 'echo failed; exit 1' | cat`, prints: /^failed\n$/ },
  { run: 'settle refund --not-done', prints: /^Settled "refund" as not done/ },
  { run: 'suspend report --note maintenance', prints: /suspended/i },
  { run: 'resume report', prints: /resumed/i },
  { run: 'resize pool 3', prints: /"pool".* 3 / },
  { run: 'request-release boss', prints: /asked/i },
  { run: 'force-release boss', prints: /"boss"/ },
  { run: 'end-session $SESSION', prints: /^Ended session \d+/ },
  { run: 'schedule dump --at-least 1h -- echo dumped', prints: /^dumped\n$/ },
  { run: 'schedule payout --every 1h -- echo paid', prints: /paid/, until: 'holders' },
  { run: 'schedules', prints: /^dump .*succeeded/m, json: /"name":"payout"/ },
  { run: 'schedules run payout', prints: /^A run of "payout" is due now/, isPolled: true },
  { run: 'schedules run --json payout', prints: /"name":"payout"/, isPolled: true },
  { run: 'schedules forget dump', prints: /^Forgot the schedule "dump"/ },
  { run: 'schedules forget --json payout', prints: /"hostCount":\d/, isPolled: true },
]

const ACCESS: CommandRow[] = [
  { run: 'role set payments --allow acquire,read:orders/', prints: /"payments"/, stops: 'holders' },
  { run: 'user set ada --role payments', prints: /"ada"/ },
  { run: 'token create ada', prints: /^\S{32,}\n$/ },
  { run: 'auth enable', prints: /^Access control is enabled/ },
  {
    run: 'auth',
    prints: /payments.*orders\/.*\b(?<TOKEN>[\da-f]{8,})\b/s,
    json: /"tokens":\[{"hash":"\w+","user":"ada"/,
  },
  { run: 'can ada acquire orders/1', prints: /^yes.*payments/i },
  { run: 'token revoke $TOKEN', prints: /is revoked/ },
  { run: 'certs revoke certs/clients/billing', prints: /^key:\w{64} of "billing" is revoked/ },
  { run: 'certs revoked', prints: /^key:\w{64} +billing/m, json: /"note":"billing"/ },
  { run: 'user remove ada', prints: /"ada"/ },
  { run: 'role remove payments', prints: /"payments"/ },
  { run: 'auth disable', prints: /^Access control is disabled/ },
]

const OPERATING: CommandRow[] = [
  { run: 'debug log-level warn', prints: /^Node 1: .*warn/ },
  { run: 'debug bundle bundle --profile 100ms', prints: /^Node 1: .*bundle/ },
  { run: 'backup shop.backup', prints: /shop\.backup/, json: /"cluster":"shop"/ },
  { run: 'members sync --config one.yaml', prints: /^The voters are the nodes in .*one\.yaml/ },
  { run: 'serve --config two.yaml --node 2', prints: /is ready/, until: 'nodes' },
  { run: 'members add 2 $PEER_2 $CLIENT_2 --learner', prints: /^Node 2 is a member now/ },
  { run: 'members update 2 $PEER_2 $CLIENT_2', prints: /^Node 2 is at / },
  { run: 'members', prints: /^ *2 .*learner/m, json: /"id":2,/ },
  { run: 'members promote 2', prints: /^Node 2 is a voter now/, isPolled: true },
  { run: 'transfer 2', prints: /^Node 2 is the leader now/, isPolled: true },
  { run: 'members remove 2', prints: /^Removed node 2/ },
]

const WITHOUT_THE_CLUSTER: CommandRow[] = [
  { run: 'verify --data data-1', prints: /shop/, json: /"sound":true/, stops: 'nodes' },
  { run: 'audit verify audit/1', prints: /^No line was changed or removed in \d+ lines/ },
  {
    run: 'restore shop.backup --config restored.yaml --node 1',
    prints: /^Restored node 1 of cluster restored/,
  },
  {
    run: 'salvage --config one.yaml --node 1',
    prints: /^Salvaged node 1 of cluster shop/,
    removes: 'data-1/write-counter',
  },
  { run: 'migrate --data format-0', prints: /migrated/i },
  { run: 'certs rotate trust', prints: /credentials/ },
  { run: 'dev --port 0 --temporary', prints: /is ready: clients at/, until: 'printed' },
  {
    run: 'sale --stock 5 --buyers 10 --servers 2 --pauses 0 --crashes 0',
    prints: /^a lock, tokens checked +10 +5 +0 /m,
    isSlow: 'it starts a cluster and three sets of servers',
  },
]

export const TABLE: readonly CommandRow[] = [
  ...SETTING_UP,
  ...LOCKS,
  ...ACCESS,
  ...OPERATING,
  ...WITHOUT_THE_CLUSTER,
]
