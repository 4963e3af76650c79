import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { askAll } from '../../../src/cli/commands/status.js'
import { leaderOf, type Report, spansElection, statusJson } from '../../../src/cli/printing/cluster.js'
import { statusText } from '../../../src/cli/printing/cluster-text.js'
import { healthOf } from '../../../src/cli/printing/health.js'
import { type Connector, type NodeInfo, UnreachableError } from '../../../src/client/index.js'
import { GetStatusResponse } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'

const MIB = 1024 * 1024
const DAY_MS = 24 * 60 * 60 * 1_000
const MEMBERS = [1, 2, 3].map((id) => ({
  id,
  clientAddress: `h:710${id}`,
  peerAddress: `h:720${id}`,
  connected: true,
}))

type Replied = Extract<Report, { status: NodeInfo }>

function replied(
  nodeId: number,
  role: NodeInfo['role'],
  term: number,
  more: Partial<NodeInfo> = {},
): Replied {
  const status: NodeInfo = {
    clusterId: 'three',
    nodeId,
    role,
    term,
    topology: { leaderId: 0, members: [...MEMBERS] },
    commitIndex: 9,
    appliedIndex: 9,
    sessionCount: 2,
    nameCount: 4,
    version: '0.1.0',
    featureLevel: 1,
    reserves: [
      { resource: 'disk', freeBytes: 600 * MIB, reserveBytes: 100 * MIB },
      { resource: 'memory', freeBytes: 90 * MIB, reserveBytes: 100 * MIB },
    ],
    clientPort: undefined,
    peerPort: undefined,
    descriptorsMax: 0,
    certificateExpiresMs: Date.now() + 300 * DAY_MS,
    fenceReason: '',
    shortage: '',
    ...more,
  }
  return { address: `h:710${nodeId}`, status }
}

const silent = (nodeId: number): Report => ({ address: `h:710${nodeId}`, problem: 'ECONNREFUSED' })
const fencedOff = (nodeId: number, role: NodeInfo['role'] = 'candidate') =>
  replied(nodeId, role, 0, { commitIndex: 0, fenceReason: 'its disk was replaced' })

describe('the health of a cluster', () => {
  const healthText = (...reports: Report[]) => `${healthOf(reports).text}: ${healthOf(reports).detail}`
  const without3 = {
    topology: { leaderId: 1, members: MEMBERS.map((it) => ({ ...it, connected: it.id !== 3 })) },
  }

  it('says how many failures the voters tolerate', () => {
    const two = [replied(1, 'leader', 7), replied(2, 'follower', 7)]
    assert.equal(
      healthText(...two, replied(3, 'follower', 7)),
      'Healthy: 3 of 3 nodes are up. It tolerates 1 failure.',
    )
    assert.equal(
      healthText(...two, replied(3, 'learner', 7)),
      'Healthy: 3 of 3 nodes are up. One failure can stop it.',
    )
  })

  it('counts a node as up that campaigns without a majority', () => {
    const topology = { leaderId: 0, members: MEMBERS.map((it) => ({ ...it, connected: it.id === 1 })) }
    assert.equal(
      healthText(replied(1, 'candidate', 7, { topology }), silent(2), silent(3)),
      'No leader: 1 of 3 nodes are up.',
    )
  })

  it('is degraded if a node is down or fenced off, or if new locks are refused', () => {
    const two = [replied(1, 'leader', 7, without3), replied(2, 'follower', 7, without3)]
    assert.equal(
      healthText(...two, silent(3)),
      'Degraded: 2 of 3 nodes are up. Node 3: unreachable. One failure can stop it.',
    )
    assert.match(healthText(...two, fencedOff(3)), /^Degraded: 2 of 3 nodes are up. Node 3: fenced off./)
    assert.match(
      healthText(replied(1, 'leader', 7, { shortage: 'low memory' })),
      /^Degraded: .* New locks are refused/,
    )
  })

  it('counts nodes that only their peers can reach as up', () => {
    assert.equal(healthText(replied(1, 'leader', 7)), 'Healthy: 3 of 3 nodes are up.')
  })

  it('is not healthy without a leader or a reply', () => {
    assert.match(healthText(replied(1, 'candidate', 7)), /^No leader/)
    assert.equal(healthText(silent(1)), 'Unknown: No node answers.')
  })
})

describe('lockkeeper status', () => {
  it('shows free space in the largest unit that fits', () => {
    const reserves = [{ resource: 'disk', freeBytes: 71_536 * MIB, reserveBytes: 0 }] as const
    assert.match(statusText([replied(1, 'leader', 7, { reserves })]), / 69\.9 GiB /)
  })

  it('says first that two foundings answer, and shows no node of one as a member of the other', () => {
    const of = (foundingId: number, leaderId: number, members = MEMBERS) => ({
      topology: { leaderId, members: [...members], foundingId },
    })
    const old = [replied(2, 'leader', 7, of(11, 2)), replied(3, 'follower', 7, of(11, 2))]
    const both = [replied(1, 'leader', 1, of(22, 1, MEMBERS.slice(0, 1))), ...old]
    assert.deepEqual(statusText(both).split('\n').slice(0, 3), [
      'Two clusters have the name three: each may grant the same lock.',
      '  node 1 at h:7101: founding id 22, members 1, committed 9',
      '  node 2 at h:7102: founding id 11, members 1, 2, 3, committed 9',
    ])
    assert.match(statusText(both), /1 {2}h:7101 +other founding/)
    assert.match(statusText([replied(1, 'follower', 7), ...old]), /^Cluster three: node 2 is the leader/)
  })

  it('shows every member, also one that is down', () => {
    assert.equal(
      statusText([replied(2, 'leader', 7), replied(1, 'follower', 7), silent(3)]),
      [
        'Cluster three: node 2 is the leader (term 7).',
        '',
        'NODE  ADDRESS  ROLE         TERM  COMMITTED  APPLIED  SESSIONS  NAMES  DISK FREE  HEAP FREE  VERSION',
        '   1  h:7101   follower        7          9        9         2      4    500 MiB        0 B  0.1.0',
        '   2  h:7102   leader          7          9        9         2      4    500 MiB        0 B  0.1.0',
        '   3  h:7103   unreachable     -          -        -         -      -          -          -  -',
      ].join('\n'),
    )
  })

  it('knows the leader from a node that follows it, if only that can be reached, as through a tunnel', () => {
    const through = (connected: boolean): Report[] => {
      const members = MEMBERS.map((member) => ({ ...member, connected }))
      return [replied(1, 'follower', 7, { topology: { leaderId: 2, members } }), silent(2), silent(3)]
    }
    assert.match(
      statusText(through(true)),
      /^Cluster three: node 2 is the leader \(term 7\), and can't be reached from here\.$/m,
    )
    assert.match(statusText(through(false)), /^There is no leader/)
  })

  it('tells replies from both sides of an election from a leader that cannot be reached', () => {
    const follower = replied(1, 'follower', 1, { topology: { leaderId: 2, members: MEMBERS } })
    const states = [replied(2, 'follower', 0), replied(2, 'leader', 1), silent(2)]
    assert.deepEqual(
      states.map((second) => spansElection([follower, second])),
      [true, false, false],
    )
  })

  it('warns of nodes without TLS that others can reach, and of certificates that expire soon', () => {
    const reports = [
      replied(1, 'leader', 2, { certificateExpiresMs: 0 }),
      replied(2, 'follower', 2, { certificateExpiresMs: Date.now() + 12.5 * DAY_MS }),
      replied(3, 'follower', 2),
    ]
    assert.match(statusText(reports), /^Node 1 has no TLS: anyone who can connect to h:7101 can read/m)
    assert.match(statusText(reports), /^The certificate of node 2 expires in 12 days\.$/m)
    assert.doesNotMatch(statusText(reports), /node 3 (has|expires)/i)
    const local = replied(1, 'leader', 2, {
      certificateExpiresMs: 0,
      topology: { leaderId: 1, members: [{ ...MEMBERS[0]!, clientAddress: '127.0.0.1:7101' }] },
    })
    assert.doesNotMatch(statusText([local]), /TLS/)
  })

  it('warns when the quota of results is nearly full', () => {
    const textAt = (usedMiB: number): string =>
      statusText([
        replied(1, 'leader', 2, { results: { count: 9, usedBytes: usedMiB * MIB, quotaBytes: 64 * MIB } }),
      ])
    assert.doesNotMatch(textAt(57), /their quota/)
    assert.match(
      textAt(58),
      /^Stored results use 58(\.0)? MiB of their quota of 64(\.0)? MiB.*\n.*--set-quota/m,
    )
  })

  it('warns if the quota of results cannot fit into the smallest heap, and when results have filled the heap', () => {
    const textWith = (heapsMiB: number[], count: number, freeShare = 0.9): string =>
      statusText(
        heapsMiB.map((heapMiB, k) =>
          replied(k + 1, k === 0 ? 'leader' : 'follower', 2, {
            results: { count, usedBytes: 185 * count, quotaBytes: 64 * MIB },
            reserves: [
              { resource: 'memory', freeBytes: freeShare * heapMiB * MIB, reserveBytes: (heapMiB * MIB) / 2 },
            ],
          }),
        ),
      )
    assert.doesNotMatch(textWith([2_048, 2_048, 2_048], 50_000) + textWith([768], 1), /results/)
    assert.match(
      textWith([2_048, 160, 2_048], 0),
      /quota of results is 64.* node 2 \(160(\.0)? MiB\) has room for about 28/,
    )
    assert.match(textWith([512], 1_000), /has room for about 50/)
    assert.doesNotMatch(textWith([160], 1_000, 0.6), /start no work/)
    assert.match(textWith([160], 30_000, 0.6), /^Stored results fill the heap, so once starts no work/m)
  })

  it('shows a node once that replies at two addresses', () => {
    const direct = [replied(1, 'leader', 2), replied(2, 'follower', 2), replied(3, 'follower', 2)]
    assert.equal(
      statusText([{ ...replied(2, 'follower', 2), address: 'tunnel:1' }, ...direct]),
      statusText(direct),
    )
  })

  it('warns of an address that is wrong, although the cluster can be reached at another', () => {
    const text = statusText([replied(1, 'leader', 2), silent(2), silent(9)])
    assert.match(text, /^h:7109 does not reply, and is not the address of a member/m)
    assert.doesNotMatch(text, /h:7102 does not reply/)
  })

  it('says why new locks are refused', () => {
    const shortage =
      'low disk space on node 1 (3 MiB free, its reserve is 96 MiB): remove other files from the disk, or enlarge it'
    assert.match(
      statusText([replied(1, 'leader', 2, { shortage })]),
      /^New sessions and locks are refused because of low disk space on node 1 .*, or enlarge it\.$/m,
    )
  })

  it('shows a learner that replies, although clients are not sent to it', () => {
    const text = statusText([replied(2, 'leader', 7), replied(4, 'learner', 7)])
    assert.match(text, /^ +4 +h:7104 +learner /m)
  })

  it('marks nodes that are not part of the cluster, whatever role they report', () => {
    const reports = [
      replied(2, 'leader', 7),
      replied(1, 'leader', 1),
      replied(5, 'follower', 6),
      replied(8, 'follower', 9, { clusterId: 'four' }),
    ]
    const rows = statusText(reports).split('\n').slice(3)
    assert.deepEqual(
      rows.map((row) => row.slice(15, 30).trim()),
      ['stale leader', 'leader', 'unreachable', 'not a member', 'in cluster four'],
    )
  })

  it('asks the members that a node names as well, each of them once', async () => {
    const asked: string[] = []
    const call = async (address: string): Promise<GetStatusResponse> => {
      asked.push(address)
      if (address === 'h:7103') throw new UnreachableError('ECONNREFUSED')
      return {
        ...GetStatusResponse.decode(new Uint8Array()),
        topology: { leaderId: 0, members: [...MEMBERS] },
      }
    }
    const reports = await askAll({ call } as Pick<Connector, 'call'>, ['h:7101', 'h:7101'])
    assert.deepEqual(asked, ['h:7101', 'h:7102', 'h:7103'])
    assert.deepEqual(
      reports.map((report) => 'status' in report),
      [true, true, false],
    )
  })

  it('takes the leader of the highest term for the leader', () => {
    assert.equal(leaderOf([replied(1, 'leader', 6), replied(2, 'leader', 7)])?.nodeId, 2)
  })

  it('names slow disks, and does not advise starting nodes that run', () => {
    const running = [replied(1, 'candidate', 8), replied(2, 'follower', 8)]
    assert.match(statusText([...running, silent(3)]), /\nA majority of the nodes is running: check/)
    const slow = statusText([...running, replied(3, 'follower', 8, { slowWriteMs: 1_540 })])
    assert.match(slow, /waits for slow disks\.\nThe disk of node 3 is slow: a write has taken 1\.5 s\./)
  })

  it('names a node whose clock is wrong', () => {
    const text = statusText([replied(1, 'leader', 8), replied(2, 'follower', 8, { clockAheadMs: -90_000 })])
    assert.deepEqual(text.match(/^The clock of .*?\./gm), [
      "The clock of node 2 is 1m 30s behind the cluster's.",
    ])
  })

  it('names a node whose time zone data is older', () => {
    const withData = (...versions: string[]) =>
      statusText(
        versions.map((zoneData, k) => replied(k + 1, k === 0 ? 'leader' : 'follower', 8, { zoneData })),
      )
    assert.match(
      withData('2026e', '2026b', '2026e'),
      /^Node 2 has the time zone data 2026b, and another has 2026e\./m,
    )
    assert.doesNotMatch(withData('2026e', '2026e'), /time zone/)
  })

  it('says what to do when there is no leader, and when no node answers', () => {
    const noLeader = statusText([replied(1, 'candidate', 8), silent(2)])
    assert.match(noLeader, /^There is no leader: locks cannot be acquired or released\.\nStart nodes until/)
    const noReply = statusText([silent(1)])
    assert.match(noReply, /^No node answered\. Check --connect, .*\n {2}h:7101: ECONNREFUSED\n/)
  })

  it('says which nodes are fenced off, and what to do', () => {
    const oneDown = statusText([replied(1, 'candidate', 8), fencedOff(2), silent(3)])
    assert.match(oneDown, /^Node 2 is fenced off, .*: its disk was replaced\.$/m)
    assert.match(oneDown, /^Start node 3 \(h:7103\)\. /m)
    assert.match(oneDown, /^ +2 +h:7102 +fenced off /m)
    const allUp = statusText([replied(1, 'candidate', 8), fencedOff(2), replied(3, 'candidate', 8)])
    assert.match(allUp, /are a majority: check that they can reach each other/)
    const tooFew = statusText([replied(1, 'candidate', 8), fencedOff(2), fencedOff(3)])
    assert.match(tooFew, /restore the newest backup/)
    const led = statusText([replied(1, 'leader', 8), fencedOff(2, 'follower'), replied(3, 'follower', 8)])
    assert.match(led, /^Cluster three: node 1 is the leader \(term 8\)\.\nNode 2 is .*\nIt rejoins by itself/)
  })

  it('matches a node that lost its disk with its member, which has a later incarnation', () => {
    const members = [1, 1_002, 3].map((id) => ({ ...MEMBERS[0]!, id, clientAddress: `h:710${id % 10}` }))
    const leader = replied(1, 'leader', 8, { topology: { leaderId: 1, members } })
    const rows = statusText([leader, fencedOff(2), replied(3, 'follower', 8)])
      .split('\n')
      .filter((line) => /h:710/.test(line))
    assert.deepEqual(
      rows.map((row) => row.slice(0, 26).trim()),
      ['1  h:7101   leader', '3  h:7103   follower', '2#1  h:7102   fenced off'],
    )
  })

  it('prints the same as JSON', () => {
    const json = JSON.parse(JSON.stringify(statusJson([replied(2, 'leader', 7), silent(3)])))
    assert.deepEqual([json.cluster, json.leader, json.term], ['three', 2, 7])
    assert.deepEqual(
      json.nodes.map((node: { reachable: boolean }) => node.reachable),
      [false, true, false],
    )
    assert.equal(json.nodes[1].role, 'leader')
    const fenced = JSON.parse(JSON.stringify(statusJson([replied(1, 'leader', 7), fencedOff(2)])))
    assert.deepEqual([fenced.nodes[1].role, fenced.nodes[2].role], ['fenced off', 'unreachable'])
  })
})
