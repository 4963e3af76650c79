version: v2
plugins:
  - local: ../../../../node_modules/.bin/protoc-gen-ts_proto
    out: .
    opt:
      - env=node
      - forceLong=number
      - useJsTypeOverride=true
      - typePrefix=Etcd
      - oneof=unions-value
      - importSuffix=.js
      - removeEnumPrefix=true
      - unrecognizedEnum=false
      - exportCommonSymbols=false
      - outputServices=none
      - outputJsonMethods=false
      - outputPartialMethods=false
