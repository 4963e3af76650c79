/** What commands need to make the data directory of a node. */
export { assertNoData, keepFilesPrivate, permitFounding } from '../../storage/node-disk/index.js'
