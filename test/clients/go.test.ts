import { describeOwnTests } from './own-tests.js'

describeOwnTests('Go', {
  'pass with the race detector': 'go -C go test -race -vet=off -count=1 ./...',
  'pass for pgx': 'go -C go/pgxguard test -vet=off -count=1 .',
})
