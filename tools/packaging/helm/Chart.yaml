apiVersion: v2
name: oneid
description: A sharded, replicated store of customer profiles
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.31.0-0" # ordinals from 1
