version: v2
plugins:
  - local: ../../node_modules/.bin/protoc-gen-ts_proto
    out: .
    opt:
      - esModuleInterop=true
      - forceLong=number
      - oneof=unions-value
      - outputServices=grpc-js
      - importSuffix=.js
      - removeEnumPrefix=true
      - unrecognizedEnum=false
      - stringEnums=false
      - outputJsonMethods=false
      - outputPartialMethods=false
      - useExactTypes=false
      - outputClientImpl=false
