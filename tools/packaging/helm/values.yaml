# docs/kubernetes.md has the steps.
image: ""                 # required: built from tools/packaging/docker/Dockerfile
imagePullSecrets: []      # such as [{name: registry}]
clusterDomain: cluster.local
dnsSeconds: 30            # how long your DNS keeps a pod's old address; a new pod is not ready sooner
podMonitor: false         # true: a PodMonitor for the Prometheus operator
podMonitorLabels: {}
makeKeys: true            # false: you keep the Secret RELEASE-keys yourself
restoring: false          # true: no server runs, and the pods of nodes and routers wait for your commands

# Any top-level keys of the cluster file, such as `feeds` or `cluster_network`. A change restarts servers.
config:
  shards: 6               # these two only found the cluster: leave them, and use `oneidctl rebalance`
  replicas: 3
  limits: {loops: 2, query_threads: 2}   # as many as a node's CPUs

# The schema, as text: --set-file schema=schema.yml. A change restarts no server; run `oneidctl schema apply`.
# If it is empty, a new release gets retail.yml beside this file, and an installed one keeps its schema.
schema: ""

files: {}                 # name: text. They lie beside the cluster file, such as the queries and mappings of feeds

# In the sections below:
#   config   more keys for each of these processes in the cluster file
#   byId     the same for one of them, such as {"1": {zone: a}}
#   pod      keys of the pod's spec, such as nodeSelector, tolerations, or topologySpreadConstraints in place of the chart's
#   secrets  names of your Secrets, whose files appear in ./secrets
nodes:
  count: 3
  shareMachines: false    # true, for trials: the loss of one machine may then take a majority
  storage: {size: 100Gi, class: ""}
  resources: {requests: {cpu: 2, memory: 8Gi}, limits: {memory: 8Gi}}   # the limit is the memory budget
  config: {}
  byId: {}
  pod: {}
routers:
  count: 2
  storage: {}             # size and class, for the audit log. By default the installed ones, or 20Gi in the nodes' class
                          # Under `helm template` and Argo CD, the default is 10Gi without a class
  resources: {requests: {cpu: 500m, memory: 512Mi}, limits: {memory: 2Gi}}
  config: {}
  byId: {}
  pod: {}
gateways:
  count: 2
  service: {type: ClusterIP, annotations: {}}
  proxies: []             # the addresses or subnets of your Ingress: a console believes their X-Forwarded-For
  resources: {requests: {cpu: 250m, memory: 256Mi}, limits: {memory: 2Gi}}
  config: {console: true}                # plain HTTP, unless it has `tls`. A console gets `train: true`
  secrets: []
  pod: {}
feeds:
  count: 1                # copies of each feed in config.feeds
  resources: {requests: {cpu: 250m, memory: 256Mi}, limits: {memory: 1Gi}}   # a full pass also needs ephemeral storage
  secrets: []             # with each `password_file` and `options_file`. The admin's pod gets them too
  pod: {}
backup:
  url: ""                 # s3://BUCKET/PREFIX
  envSecret: ""           # the Secret with its AWS_ variables
  claim: ""               # in place of both: your ReadWriteMany claim
  chown: false            # true: a container that runs as root gives the archive's folder on the claim to user 10001
  options: []             # such as [--keep, 14d]
  resources: {requests: {cpu: 100m, memory: 256Mi}}
  pod: {}
admin:                    # the pod for oneidctl, and the Job that prepares each change
  resources: {requests: {cpu: 10m, memory: 64Mi}}
  pod: {}
