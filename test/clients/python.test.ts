import { describeOwnTests } from './own-tests.js'

describeOwnTests('Python', { pass: 'pytest --quiet --tb=short -p no:cacheprovider python/tests' })
