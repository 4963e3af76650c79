export { assertNoData, keepFilesPrivate, permitFounding } from '../../storage/node-disk/index.js'
