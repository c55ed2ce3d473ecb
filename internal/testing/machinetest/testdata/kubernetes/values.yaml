host: proxy.example.test
image: localhost/parley-chat:test
onePodPerNode: false
ingress:
  tlsSecret: chat-tls
  trustedRanges: [10.0.0.0/8]
terminals:
  type: NodePort
  addresses: ["10.0.0.9:30560", "10.0.0.9:30561", "10.0.0.9:30562"]
