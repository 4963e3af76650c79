import type { Server, ServerWritableStream, UntypedServiceImplementation } from '@grpc/grpc-js'
import { HealthImplementation } from 'grpc-health-check'
import { connectionOfCall, type GrpcPort } from '../platform/port/index.js'
import type { QueuedWork, WorkQueue } from '../platform/work-queue.js'

const SERVICES = ['', 'lockkeeper.v1.Lockkeeper']

type WatchCall = ServerWritableStream<{ readonly service: string }, { readonly status: string }>

/**
 * The standard health service: serving means that there is a leader. Thousands may watch it: they are notified one after the other, and
 * no watch is kept for a service that does not exist.
 */
export class Health {
  readonly #implementation = new HealthImplementation()
  readonly #workQueue: WorkQueue
  #isServing: boolean | undefined

  constructor(workQueue: WorkQueue) {
    this.#workQueue = workQueue
    this.setServing(false)
  }

  setServing(isServing: boolean): void {
    if (this.#isServing === isServing) return
    this.#isServing = isServing
    for (const name of SERVICES) this.#implementation.setStatus(name, isServing ? 'SERVING' : 'NOT_SERVING')
  }

  addTo(port: GrpcPort): void {
    const addService: Server['addService'] = (service, implementation) => {
      const { watch } = implementation as unknown as { watch: (call: WatchCall) => void }
      port.addPublicService(service, {
        ...(implementation as UntypedServiceImplementation),
        watch: (call: WatchCall) => this.#watch(call, watch),
      })
    }
    this.#implementation.addToServer({ addService } as Server)
  }

  #watch(call: WatchCall, watch: (call: WatchCall) => void): void {
    if (!SERVICES.includes(call.request.service)) return void call.write({ status: 'SERVICE_UNKNOWN' })
    const write = call.write.bind(call)
    let queued: QueuedWork | undefined
    // The port no longer counts an ended call, so the queue must not keep it.
    call.once('cancelled', () => queued?.cancel())
    call.write = (response: { readonly status: string }): boolean => {
      queued?.cancel()
      queued = this.#workQueue.add(connectionOfCall(call), () => {
        write(response)
        return false
      })
      return true
    }
    watch(call)
  }
}
