module slack-go

go 1.27.0

require github.com/slack-go/slack v0.36.0

require github.com/gorilla/websocket v1.5.3 // indirect
