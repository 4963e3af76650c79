apiVersion: v2
name: lockkeeper
description: A Raft-replicated lock and coordination cluster
home: ""
type: application
version: 0.12.0
appVersion: 0.12.0
# Pods count from 1, as nodes do (ordinals of a StatefulSet), and have their number as a label.
kubeVersion: ">=1.28.0-0"
