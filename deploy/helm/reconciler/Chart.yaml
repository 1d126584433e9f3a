apiVersion: v2
name: reconciler
description: Inventory reconciliation daemon for flash sales on Redis, RocketMQ and PostgreSQL
type: application
version: 1.1.0 # chart version; image.tag selects the reconciler version
kubeVersion: ">= 1.27.0-0"
home: https://github.com/seckill/reconciler
