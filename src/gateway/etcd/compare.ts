import { notServed } from './etcd-error.js'
import { NO_LEASE } from './key-names.js'
import { type EtcdCompare, EtcdCompared, type EtcdKeyValue, EtcdRelation } from './wire/etcd.js'

/** @throws EtcdError if the comparison is not supported */
export function checkCompare({ rangeEnd, relation, target }: EtcdCompare): void {
  if (rangeEnd.length > 0) throw notServed('a comparison of a range')
  if (EtcdRelation[relation] === undefined || EtcdCompared[target] === undefined)
    throw notServed('this kind of comparison')
}

/** For an absent key, the revisions, version and lease are 0, and any value comparison is false. */
export function isTrueOf(compare: EtcdCompare, found: EtcdKeyValue | undefined): boolean {
  if (compare.target === EtcdCompared.VALUE && found === undefined) return false
  const difference = differenceOf(compare, found)
  switch (compare.relation) {
    case EtcdRelation.EQUAL:
      return difference === 0
    case EtcdRelation.NOT_EQUAL:
      return difference !== 0
    case EtcdRelation.GREATER:
      return difference > 0
    case EtcdRelation.LESS:
      return difference < 0
  }
}

function differenceOf(compare: EtcdCompare, found: EtcdKeyValue | undefined): number {
  switch (compare.target) {
    case EtcdCompared.VERSION:
      return (found?.version ?? 0) - compare.version
    case EtcdCompared.CREATE:
      return (found?.createRevision ?? 0) - compare.createRevision
    case EtcdCompared.MOD:
      return (found?.modRevision ?? 0) - compare.modRevision
    case EtcdCompared.VALUE:
      return found!.value.compare(compare.value)
    case EtcdCompared.LEASE:
      return Number(BigInt(found?.lease ?? NO_LEASE) - BigInt(compare.lease))
  }
}
