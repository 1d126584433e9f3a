apiVersion: v2
name: reconciler
description: Finishes what a flash sale left half done in Redis, RocketMQ and PostgreSQL
type: application
version: 1.0.0 # of the chart; image.tag chooses the program's release
kubeVersion: ">= 1.27.0-0"
home: https://github.com/seckill/reconciler
