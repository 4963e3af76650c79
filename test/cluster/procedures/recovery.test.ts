// runner: full-only

import { test } from 'node:test'
import { NO_LOOPBACK_NETWORK, OperatorOfManual } from './operator.js'

test('the manual recovers from a lost disk and a lost majority, and moves, adds, removes and replaces nodes', {
  skip: NO_LOOPBACK_NETWORK,
}, async () => {
  await using operator = await OperatorOfManual.start()
  const { machines, service } = operator
  await operator.setUp()

  await machines.loseDisk(3)
  await operator.follow('A node is lost')
  await operator.follow('Move a node', (code) => code.replace(/(update|Node) 3/g, '$1 3#1'))
  await operator.seesVoters('1', '2', '3#1')

  await operator.follow('Make a backup')
  await service.stop()
  for (const id of [2, 3]) await machines.loseDisk(id)
  await operator.follow('A majority is lost')
  await operator.follow('Check a disk')
  // Real files have the cluster's name in other places too, and sections after the nodes.
  await operator.machines.run("echo 'metrics: { prefixes: [orders/] }' >>lockkeeper.yaml")
  await operator.follow('Restore')
  await operator.machines.run("grep -F '[orders/]' lockkeeper.yaml")

  await operator.follow('Add a node')
  await operator.seesVoters('1', '2', '3', '4')
  await operator.follow('Remove a node')
  await machines.loseDisk(2)
  await operator.follow('Replace a dead node')
  await operator.follow('Add a node', (code) => code.replace(/\b4\b/g, '5'))
  await operator.seesVoters('3', '4', '5')
})
