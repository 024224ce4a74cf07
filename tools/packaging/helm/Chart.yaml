apiVersion: v2
name: oneid
description: A sharded, replicated store of customer profiles
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.30.0-0" # the first with preStop.sleep. The -0 admits a vendor's suffix
