package policy

// This file has the table of packages, and imports_test.go checks the tree against it.

import (
	"strings"
)

// room is one package and what may enter it. Names of our own are relative to the module.
type room struct {
	name    string
	ours    string // packages of ours it may import
	modules string // other modules' packages, by prefix
	tests   string // what its tests may import beyond that, ours and others'
	std     string // if not empty, the only standard packages it may import
}

const (
	coreStd = `bytes cmp encoding/base32 encoding/binary errors fmt hash hash/crc32 hash/fnv maps math/bits
		slices sort strconv strings time unicode/utf8`
	simStd = coreStd + ` bufio embed encoding/json io`

	machines   = `core/chat core/feed core/raft core/replica core/row core/session core/store`
	judge      = `linearizability linearizability/transcribe`
	examples   = `core/chat/texttest`
	anyTest    = `internal/testing/tier internal/testing/proctest internal/testing/encodingtest internal/testing/geotagtest internal/testing/oidctest internal/testing/mailtest` // what every test may import
	rapid      = `pgregory.net/rapid`
	goCmp      = `github.com/google/go-cmp`
	goja       = `github.com/dop251/goja`
	chromedp   = `github.com/chromedp`
	testscript = `github.com/rogpeppe/go-internal`
	mcpSDK     = `github.com/modelcontextprotocol/go-sdk`
	websocket  = `github.com/coder/websocket`

	// Every package that may do I/O may import sharedReader, except the checkers, which share no code with the server.
	sharedReader = `internal/sys/bounded`
)

// layers gives the direction of imports between subtrees: a package belongs to the deepest subtree that contains it, and
// may import only from that subtree and from lower layers.
// This rule applies in addition to rooms, so a new line there can't create a cycle.
var layers = map[string]int{
	"core":                      1,
	"linearizability":           2,
	"internal":                  3,
	"realnet":                   4,
	"sim":                       4,
	"internal/health":           5,
	"internal/backup":           6,
	"internal/slack":            6,
	"internal/daemon":           7,
	"internal/terminal":         7,
	"internal/testing/released": 8,
	"cmd":                       8,
}

// testsAgainstLayers lists, by package, what its tests may import against that direction. Nothing can import a test
// file, so these imports don't reach other packages. Every test may also import anyTest.
var testsAgainstLayers = map[string]string{
	// Shared test cases, and the generator of reference pages.
	"core/chat": "internal/testing/mentiontest internal/testing/refpage internal/text/settingtext",
	// Tests of the installed product, which connect as clients.
	"internal/testing/machinetest": "realnet/client realnet/recording realnet/trust realnet/wire",
	// Measures memory. The path of gauge is released API.
	"realnet/web/browser": "cmd/parleybench/gauge",
	// Sends the simulator's packets through the real codec.
	"sim": "realnet/wire",
}

// The rooms. A package that is not here may not exist; a line without a package may not stay.
var rooms = []room{
	// These contain only the comments that TestInternalEntriesAreOnOneSide reads.
	{name: "internal/auth"}, {name: "internal/backup"}, {name: "internal/server"}, {name: "internal/slack"},
	{name: "internal/sys"}, {name: "internal/terminal"}, {name: "internal/testing"}, {name: "internal/text"},

	{name: sharedReader, tests: rapid},
	{name: "internal/sys/disk"},
	{name: "internal/sys/tzdb"},
	{name: "internal/testing/platter", ours: "internal/sys/disk", modules: "modernc.org/sqlite modernc.org/libc"},
	{name: "internal/sys/host", ours: "internal/sys/disk"},
	{name: "internal/sys/adminsocket", ours: "internal/sys/host"},
	{name: "internal/sys/durable", ours: "internal/sys/disk"},
	{name: "internal/auth/secretscope", ours: "internal/sys/durable"},
	{name: "internal/server/latency"},
	{name: "internal/server/logtap", ours: "core/chat core/raft core/replica core/row"},
	{name: "internal/server/longtask"},
	{name: "internal/sys/onpanic"},
	{name: "internal/sys/revision"},
	{name: "internal/testing/watchdog"},
	{name: "internal/text/textfile", modules: "golang.org/x/text"},
	{name: "internal/testing/encodingtest", modules: "golang.org/x/text"},
	{name: "internal/testing/policy", tests: "internal/testing/refpage"},
	{name: "internal/testing/refpage"},
	{name: "internal/text/settingtext"},
	{name: "internal/text/period"},
	{name: "internal/testing/oidctest"},
	{name: "internal/server/mailconfig", ours: "core/chat internal/text/textfile"},
	{name: "internal/testing/mailtest", ours: "core/chat internal/server/mailconfig", modules: "github.com/emersion"},
	{name: "internal/testing/geotagtest"},
	{name: "internal/testing/mentiontest"},
	{name: "internal/testing/whentest"},
	{name: "internal/testing/attentiontest", ours: "core/chat core/replica"},
	{name: "internal/testing/formbot", modules: websocket},
	{name: "internal/text/slackid"},
	{name: "internal/testing/webfailover", std: coreStd},
	{name: "internal/testing/tier"},
	{name: "internal/testing/tier/choose"},
	{name: "internal/sys/process"},
	{name: "internal/testing/proctest", ours: "internal/sys/process internal/testing/tier"},
	{name: "internal/testing/machinetest", tests: judge + " core/chat core/replica realnet/client realnet/recording realnet/trust " +
		"realnet/wire golang.org/x/crypto/ssh"},

	{name: "core/checksum", std: coreStd},
	{name: "core/row", ours: "core/checksum", std: coreStd, tests: rapid},
	{name: "core/raft", ours: "core/checksum", std: coreStd},
	{name: "core/feed", std: coreStd, tests: rapid},
	{name: "core/session", ours: "core/row", std: coreStd, tests: rapid},
	{name: "core/chat/internal/codec", std: coreStd},
	{name: "core/chat/internal/chars", std: coreStd},
	{name: "core/chat/internal/textscan", ours: "core/chat/internal/chars", std: coreStd},
	{name: "core/chat/internal/keyword", ours: "core/chat/internal/chars core/chat/internal/textscan", std: coreStd},
	{name: "core/chat/tlsdomain", std: coreStd},
	{name: "core/chat", ours: "core/chat/tlsdomain core/checksum core/row " + below("core/chat/internal/", "chars codec keyword textscan"), std: coreStd, tests: rapid + " internal/testing/mentiontest internal/testing/refpage internal/text/settingtext " + examples},
	{name: examples, std: coreStd},
	{name: "core/replica/internal/logsurvey", ours: "core/raft", std: coreStd, tests: rapid},
	{name: "core/replica/internal/part", ours: "core/chat core/feed core/raft", std: coreStd},
	{name: "core/replica/internal/autoraise", ours: "core/raft core/replica/internal/part", std: coreStd},
	{name: "core/replica/internal/files", ours: "core/chat core/raft core/replica/internal/part", std: coreStd},
	{name: "core/replica/internal/mailer", ours: "core/chat core/replica/internal/part", std: coreStd, tests: "core/raft"},
	{name: "core/replica/internal/notify", ours: "core/chat core/replica/internal/part", std: coreStd},
	{name: "core/replica/internal/refresh", ours: "core/chat core/replica/internal/part", std: coreStd},
	{name: "core/replica/internal/wallclock", ours: "core/raft core/replica/internal/part", std: coreStd},
	{name: "core/replica", ours: "core/chat core/feed core/raft core/row core/session core/store core/replica/internal/logsurvey " +
		"core/replica/internal/part core/replica/internal/files core/replica/internal/notify core/replica/internal/autoraise " +
		"core/replica/internal/mailer core/replica/internal/refresh core/replica/internal/wallclock",
		std: coreStd, tests: "core/replica/storagetest " + rapid},
	{name: "core/store", ours: "core/chat core/raft core/row core/session", std: coreStd + " crypto/sha256"},
	{name: "core/watch", ours: machines, std: coreStd},
	{name: "internal/server/bootstrap", std: coreStd},
	{name: "core/successor", ours: "core/raft core/replica", std: coreStd},
	// A contract for stores, run by their tests: it needs testing, and goroutines to test with.
	{name: "core/replica/storagetest", ours: "core/raft core/row core/store",
		std: coreStd + " math sync sync/atomic testing", tests: rapid},

	// Each package of the simulator imports only those that stand above it here. Checkers cannot reach the world.
	{name: "internal/testing/simnames", std: coreStd + " regexp"},
	{name: "sim/internal/callers", std: simStd + " runtime"},
	{name: "sim/internal/timing", std: simStd},
	{name: "sim/plan", ours: inSim("timing") + "core/chat core/raft core/replica internal/text/textfile", std: simStd},
	{name: "sim/internal/describe", ours: machines + " sim/internal/timing " + judge, std: simStd + " reflect"},
	{name: "sim/internal/disk", ours: ofSim("describe"), std: simStd, tests: "core/replica/storagetest"},
	{name: "sim/internal/view", ours: ofSim("disk"), std: simStd},
	{name: "sim/internal/coverage", ours: ofSim("timing view"), std: simStd},
	{name: "sim/internal/tape", ours: ofSim("") + "internal/testing/simnames", std: simStd + " regexp"},
	{name: "sim/internal/chatmodel", ours: ofSim("describe coverage") + "core/checksum", std: simStd, tests: examples},
	{name: "sim/internal/proofs", ours: ofSim("chatmodel"), std: simStd},
	{name: "sim/internal/valuereuse", ours: "core/chat", std: simStd + " reflect"},
	{name: "sim/internal/chatfuzz", ours: ofSim("chatmodel proofs valuereuse"), std: simStd + " reflect"},
	{name: "sim/internal/accesssearch", ours: "core/chat", std: simStd},
	{name: "sim/internal/check", ours: "core/chat/tlsdomain " + ofSim("timing describe disk view coverage tape chatmodel proofs accesssearch") + judge,
		std: simStd + " path reflect", tests: inSim("world workload simtest")},
	{name: "sim/internal/result", ours: ofSim("tape check") + judge, std: simStd},
	{name: "sim/internal/restoreaccess", ours: ofSim(""), std: simStd},
	{name: "sim/internal/restores", ours: ofSim("callers describe disk"), std: simStd},
	{name: "sim/internal/load", ours: ofSim("disk tape check result") + "internal/testing/webfailover", std: simStd},
	{name: "sim/internal/record", ours: ofSim("check describe tape view") + judge, std: simStd},
	{name: "sim/internal/cluster", ours: ofSim("callers chatmodel check coverage describe disk proofs record " +
		"result tape timing view"), std: simStd, tests: inSim("simtest workload world") + judge},
	{name: "sim/internal/service", ours: ofSim("chatfuzz chatmodel check cluster describe disk proofs tape timing"), std: simStd},
	{name: "sim/internal/client", ours: ofSim("chatfuzz chatmodel check cluster coverage describe disk proofs "+
		"record service tape timing valuereuse") + "core/watch " + judge, std: simStd, tests: inSim("simtest workload world")},
	{name: "sim/internal/explain", ours: ofSim("chatmodel check cluster describe result service tape") + judge, std: simStd},
	{name: "sim/internal/world", ours: ofSim("callers chatmodel check client cluster coverage disk explain "+
		"load record result service tape timing view") + judge, std: simStd, tests: inSim("describe fault simtest workload")},
	{name: "sim/internal/fault", ours: ofSim("chatfuzz chatmodel check client cluster coverage disk service " +
		"tape timing world"), std: simStd},
	{name: "sim/internal/scenario", ours: ofSim("chatfuzz chatmodel check client cluster coverage describe disk "+
		"fault proofs restoreaccess restores result service tape timing world") + "core/successor", std: simStd},
	{name: "sim/internal/workload", ours: ofSim("chatfuzz chatmodel check client cluster coverage fault scenario service world"), std: simStd},
	{name: "sim/internal/simtest", ours: ofSim("fault result workload world"), std: simStd},
	{name: "sim/internal/shrink", ours: ofSim("describe tape result"), std: simStd, tests: inSim("cluster world simtest")},
	{name: "sim/internal/report", ours: ofSim("describe coverage tape check result shrink") + "internal/testing/simnames " + judge, std: simStd + " regexp",
		tests: inSim("cluster world simtest")},
	{name: "sim", ours: ofSim("timing disk coverage tape check result cluster fault world workload shrink report") + judge, std: simStd,
		// The wire is a codec of packets that tests plug in.
		tests: "internal/sys/revision internal/testing/simnames internal/testing/watchdog " + inSim("chatmodel chatfuzz describe service client scenario") + "realnet/wire google.golang.org/protobuf " + rapid},
	{name: "sim/internal/rollbacks", ours: ofSim("disk"), std: coreStd},
	{name: "sim/internal/bootstrapsearch", ours: "internal/server/bootstrap", std: coreStd},
	{name: "sim/explore", ours: "core/raft sim/internal/rollbacks", std: coreStd},
	{name: "sim/weboutbox", tests: "core/session internal/testing/webfailover " + goja},
	// The checker shares no code with what it checks.
	{name: "linearizability", modules: "golang.org/x/text github.com/anishathalye/porcupine golang.org/x/text/transform", tests: goCmp + " golang.org/x/text"},
	{name: "linearizability/transcribe", ours: "core/chat core/replica linearizability", std: coreStd},

	{name: "internal/text/markup", ours: "core/chat internal/text/accountname", tests: examples + " internal/testing/mentiontest " + goja + " " + goCmp},
	{name: "internal/server/exposure", ours: "core/chat"},
	{name: "internal/testing/passkeytest"},
	{name: "internal/text/accountname", ours: "core/chat", modules: "golang.org/x/text", tests: goja},
	{name: "internal/text/emojiname", ours: "core/chat", modules: "golang.org/x/text", tests: "internal/text/markup " + goja},
	{name: "internal/auth/totp", ours: "core/chat", modules: "github.com/boombuler/barcode github.com/pquerna/otp golang.org/x/text"},
	{name: "realnet/emoji", modules: "github.com/kyokomi/emoji", tests: "core/chat"},
	{name: "realnet/slack", ours: "core/chat internal/text/markup realnet/emoji", tests: examples + " " + rapid},
	{name: "internal/auth/openid", ours: "internal/text/textfile internal/text/accountname core/chat", modules: "github.com/coreos/go-oidc golang.org/x/oauth2"},
	{name: "realnet/loopback"},
	{name: "realnet/photo", ours: inRealnet("media")},
	{name: "realnet/progress", ours: "internal/server/longtask", modules: "golang.org/x/term"},
	{name: "realnet/wire", ours: machines, modules: "google.golang.org/grpc google.golang.org/protobuf golang.org/x/text",
		tests: goCmp},
	// It stands between SQLite and its files, as does internal/testing/platter. That takes SQLite's own interface, and
	// thus its C types.
	{name: "realnet/sqlite", ours: "core/raft core/store core/row internal/sys/disk internal/server/longtask realnet/internal/shmguard realnet/progress",
		modules: "modernc.org/sqlite modernc.org/libc",
		tests:   "core/chat core/replica/storagetest internal/testing/platter " + rapid},
	{name: "realnet/search", ours: "internal/sys/disk " + machines + " internal/text/markup " + inRealnet("shmguard searchtext"),
		modules: "modernc.org/sqlite"},
	{name: "realnet/search/e2e", tests: "core/chat core/replica core/session realnet realnet/client realnet/realnettest"},
	{name: "realnet/internal/shmguard", modules: "golang.org/x/sys modernc.org/sqlite modernc.org/libc"},
	{name: "realnet/internal/buildinfo"},
	{name: "realnet/internal/datadir", ours: "internal/sys/disk internal/sys/durable"},
	{name: "realnet/internal/blob", ours: inRealnet("datadir filelock") + "internal/sys/disk core/chat",
		modules: "golang.org/x/sys", tests: "internal/testing/platter"},
	{name: "realnet/internal/transfer", ours: inRealnet("blob") + "internal/sys/disk core/chat core/session"},
	{name: "realnet/internal/lastcontact", ours: inRealnet("datadir") + "internal/sys/disk"},
	{name: "realnet/internal/fdlimit"},
	{name: "realnet/internal/filelock"},
	{name: "realnet/internal/fingerprint"},
	{name: "realnet/internal/heap"},
	{name: "realnet/internal/pause"},
	{name: "realnet/internal/hostport"},
	{name: "realnet/internal/logfilter"},
	{name: "realnet/internal/media", modules: "github.com/bep/imagemeta github.com/gabriel-vasile/mimetype golang.org/x/image"},
	{name: "realnet/internal/socket", ours: "internal/sys/host " + inRealnet("hostport"), modules: "golang.org/x/sys",
		tests: "golang.org/x/net/nettest"},
	{name: "realnet/internal/pasted"},
	{name: "realnet/internal/passkey", ours: "core/chat", modules: "github.com/go-webauthn/webauthn", tests: "internal/testing/passkeytest"},
	{name: "realnet/internal/mail", ours: "core/chat core/replica internal/server/mailconfig realnet/internal/socket realnet/wire",
		modules: "github.com/wneessen/go-mail", tests: "internal/sys/host"},
	{name: "realnet/internal/webpush", ours: "core/chat core/replica internal/text/markup realnet/emoji", tests: "internal/testing/pushtest"},
	{name: "internal/testing/pushtest"},
	{name: "realnet/internal/searchtext", ours: "core/replica realnet/emoji", modules: "golang.org/x/text github.com/blevesearch/snowballstem"},
	{name: "realnet/internal/password", modules: "golang.org/x/text"},
	{name: "realnet/internal/pages", ours: inRealnet("datadir") + "internal/sys/disk realnet/wire"},
	{name: "realnet/internal/certs", ours: "core/chat/tlsdomain " + inRealnet("buildinfo datadir") + "internal/sys/durable core/chat realnet/wire",
		modules: "golang.org/x/crypto/acme"},
	{name: "realnet/internal/testport", ours: inRealnet("transport") + "realnet/loopback"},
	{name: "realnet/internal/transport", ours: "internal/sys/host " +
		inRealnet("fingerprint hostport socket") + "realnet/wire", modules: "google.golang.org/grpc google.golang.org/protobuf"},
	{name: "realnet/trust", ours: "internal/sys/host internal/text/period " +
		inRealnet("fingerprint hostport socket transport") + "core/chat realnet/internal/pasted realnet/wire", tests: inRealnet("testport")},
	{name: "realnet/internal/succession", ours: inRealnet("datadir fingerprint") + "internal/sys/disk core/raft core/replica realnet/trust"},
	{name: "realnet/internal/timezone", ours: "internal/sys/tzdb core/replica"},
	// Workers reach the server only through their host interfaces.
	{name: "realnet/internal/worker", ours: "core/chat core/raft core/replica realnet/wire"},
	{name: "realnet/internal/pushworker", ours: inRealnet("logfilter timezone webpush worker") + "core/chat core/replica realnet/wire"},
	{name: "realnet/internal/mailworker", ours: inRealnet("logfilter mail worker") +
		"core/chat core/raft core/replica internal/server/mailconfig internal/auth/secretscope realnet/wire", modules: "google.golang.org/grpc"},
	{name: "realnet/internal/ssoworker", ours: inRealnet("logfilter pages worker") +
		"core/chat core/replica internal/auth/openid internal/auth/secretscope realnet/wire"},
	{name: "realnet/internal/attachments", ours: inRealnet("blob lastcontact datadir logfilter media socket transfer worker") +
		"core/chat core/raft core/replica core/session internal/sys/disk internal/text/emojiname realnet/emoji realnet/wire",
		modules: "github.com/dustin/go-humanize google.golang.org/grpc"},
	{name: "realnet/client", ours: "internal/sys/host " + inRealnet("filelock fingerprint hostport socket transport searchtext") + machines +
		" internal/sys/durable internal/sys/onpanic core/watch realnet/trust realnet/wire",
		modules: "google.golang.org/grpc google.golang.org/protobuf",
		tests:   inRealnet("testport") + "realnet realnet/operator realnet/serverdir realnet/loopback realnet/realnettest golang.org/x/net/http2 " + goCmp},
	{name: "realnet/serverdir", ours: "core/chat core/raft core/replica core/row core/store internal/auth/openid " +
		"internal/server/mailconfig internal/sys/adminsocket internal/sys/disk internal/sys/durable " +
		"realnet/internal/attachments realnet/internal/blob realnet/internal/datadir realnet/internal/fdlimit " +
		"realnet/internal/filelock realnet/internal/fingerprint realnet/internal/hostport realnet/internal/lastcontact " +
		"realnet/internal/pages realnet/internal/pasted realnet/internal/succession realnet/sqlite realnet/trust " +
		"realnet/wire",
		tests: "realnet/offline realnet/realnettest"},
	{name: "realnet/offline", ours: "core/chat core/raft core/replica core/row core/store realnet/internal/datadir " +
		"realnet/progress realnet/serverdir realnet/sqlite"},
	{name: "realnet/operator", ours: "core/chat core/raft core/replica internal/server/longtask " +
		"internal/sys/adminsocket internal/sys/host realnet/internal/attachments realnet/internal/mailworker " +
		"realnet/internal/ssoworker realnet/internal/transport realnet/internal/worker realnet/offline realnet/progress " +
		"realnet/serverdir realnet/sqlite realnet/trust realnet/wire",
		modules: "google.golang.org/grpc"},
	{name: "realnet", ours: "internal/server/logtap internal/sys/adminsocket internal/sys/disk internal/sys/host internal/server/latency " +
		inRealnet("blob transfer buildinfo certs lastcontact datadir fdlimit fingerprint heap hostport logfilter pages passkey password pause socket succession transport webpush") +
		inRealnet("attachments worker mailworker pushworker ssoworker timezone") +
		machines + " core/successor internal/auth/totp realnet/client realnet/operator realnet/offline realnet/serverdir realnet/trust " +
		"realnet/search realnet/sqlite realnet/wire internal/server/exposure internal/server/longtask",
		modules: "github.com/dustin/go-humanize google.golang.org/grpc golang.org/x/crypto/argon2 golang.org/x/net/netutil",
		tests: inRealnet("testport") + "internal/testing/pushtest internal/testing/passkeytest core/replica/storagetest linearizability linearizability/transcribe realnet/backup realnet/diary realnet/realnettest " +
			"google.golang.org/protobuf " + goCmp},
	{name: "realnet/bot", ours: "core/chat core/replica core/store core/session internal/sys/host realnet/client " +
		"realnet/emoji realnet/internal/datadir realnet/trust realnet/wire",
		tests: "realnet realnet/operator realnet/serverdir realnet/backup realnet/realnettest"},
	{name: "realnet/recording", ours: "core/chat core/replica core/session linearizability linearizability/transcribe realnet/client",
		tests: "core/raft"},
	{name: "realnet/web/internal/linkpreview", ours: inRealnet("media"), modules: "code.dny.dev/ssrf golang.org/x/net"},
	{name: "realnet/web/internal/httpbase", ours: "realnet"},
	{name: "realnet/web/internal/redelivery", ours: "core/chat", tests: rapid},
	{name: "realnet/web/internal/hookformat", ours: "core/chat internal/text/markup realnet/slack"},
	{name: "realnet/web/internal/webapi", ours: inRealnet("transfer") + "realnet/web/internal/hookformat core/chat core/replica core/session " +
		"internal/sys/tzdb internal/text/slackid realnet realnet/client realnet/slack realnet/trust realnet/web/internal/httpbase realnet/web/internal/redelivery realnet/wire",
		modules: websocket + " golang.org/x/text"},
	{name: "realnet/web", ours: "core/chat/tlsdomain internal/text/textfile internal/sys/disk internal/server/exposure internal/sys/host " + inRealnet("certs media pages transfer searchtext") + "core/chat core/replica core/store core/session " +
		"internal/auth/totp internal/auth/openid realnet realnet/serverdir realnet/emoji realnet/trust realnet/wire " +
		"realnet/web/internal/httpbase realnet/web/internal/linkpreview realnet/web/internal/webapi",
		modules: websocket + " github.com/evanw/esbuild google.golang.org/grpc/mem google.golang.org/protobuf",
		tests:   "core/raft internal/testing/attentiontest internal/testing/passkeytest realnet/client realnet/operator realnet/realnettest " + goja},
	{name: "realnet/diary", ours: "core/chat core/raft core/replica core/store core/row", tests: "realnet/trust realnet realnet/operator realnet/realnettest"},
	{name: "realnet/backup", ours: "core/chat core/raft core/replica core/store core/row realnet realnet/offline realnet/serverdir", tests: "realnet/trust realnet/operator realnet/realnettest realnet/sqlite core/session"},
	{name: "realnet/realnettest", ours: machines + " realnet realnet/operator realnet/serverdir realnet/client realnet/loopback realnet/trust realnet/wire",
		modules: "google.golang.org/grpc"},

	// Tests only: they run the commands as processes.
	{name: "realnet/web/browser", tests: "cmd/parleybench/gauge internal/testing/formbot core/chat core/replica realnet realnet/operator realnet/client internal/testing/pushtest realnet/realnettest github.com/johannesboyne/gofakes3 golang.org/x/text " + examples + " " + chromedp + " " + websocket},
	{name: "realnet/monitor", ours: "internal/server/latency core/raft core/replica realnet/wire",
		modules: "github.com/prometheus/client_golang golang.org/x/net", tests: "internal/testing/refpage"},
	{name: "internal/testing/released", tests: "core/chat core/replica core/store core/session sim/plan internal/auth/totp internal/auth/openid internal/testing/passkeytest " +
		"core/raft core/replica/storagetest core/row realnet/client " +
		"realnet/trust realnet/wire linearizability realnet realnet/operator realnet/offline realnet/backup realnet/diary internal/testing/pushtest " +
		"realnet/realnettest github.com/johannesboyne/gofakes3 filippo.io/age " + websocket},

	// Each package of the terminal client imports only those that stand above it here.
	{name: "internal/terminal/shell"},
	{name: "cmd/internal/suggest", modules: "github.com/spf13"},
	{name: "cmd/internal/shorthelp", modules: "github.com/spf13", tests: "cmd/internal/hinttest"},
	{name: "cmd/internal/exitcode"},
	{name: "internal/sys/junkfiles"},
	{name: "internal/backup/objstore", ours: "internal/sys/junkfiles internal/sys/durable"},
	{name: "internal/text/safename"},
	{name: "internal/slack/archive", ours: "internal/text/textfile internal/sys/junkfiles realnet/slack",
		modules: "github.com/dustin/go-humanize github.com/klauspost/compress golang.org/x/text"},
	{name: "internal/slack/importer", ours: "internal/text/accountname internal/text/textfile internal/slack/archive " +
		"internal/text/textformat internal/slack/exporter core/chat core/replica internal/text/emojiname realnet/operator realnet/emoji " +
		"realnet/progress realnet/slack realnet/wire", modules: "github.com/dustin/go-humanize golang.org/x/sync golang.org/x/text", tests: "internal/slack/mattermost internal/testing/slacktest core/row " + goCmp},
	{name: "internal/slack/mattermost", ours: "internal/slack/archive internal/sys/junkfiles internal/text/markup " +
		"internal/text/textfile realnet/progress realnet/slack",
		modules: "github.com/dustin/go-humanize github.com/yuin/goldmark golang.org/x/text"},
	{name: "internal/slack/exporter", ours: "internal/text/slackid internal/text/safename internal/slack/archive core/chat realnet/slack",
		modules: "github.com/dustin/go-humanize golang.org/x/text"},
	{name: "internal/backup/backupcrypt", ours: "internal/text/textfile", modules: "filippo.io/age"},
	{name: "internal/backup/backupfiles", ours: "core/chat internal/backup/backupcrypt internal/backup/objstore internal/sys/disk realnet/backup " +
		"realnet/progress",
		tests: "filippo.io/age"},
	{name: "internal/backup/backuplog", ours: "core/chat core/raft core/replica core/store core/row internal/backup/backupcrypt internal/backup/backupfiles " +
		"internal/server/logtap internal/backup/objstore internal/sys/disk internal/sys/durable realnet/backup " +
		"realnet/progress realnet/sqlite",
		tests: "internal/testing/platter realnet realnet/operator realnet/serverdir realnet/realnettest filippo.io/age pgregory.net/rapid"},
	{name: "internal/server/remembered", ours: "internal/sys/durable"},
	{name: "internal/text/textformat"},
	{name: "internal/daemon", ours: "core/chat core/store internal/backup/schedule internal/health internal/sys/host realnet realnet/operator realnet/serverdir"},
	{name: "internal/backup/schedule", ours: "internal/text/textfile core/chat internal/backup/backupcrypt internal/backup/backupfiles internal/backup/backuplog " +
		"internal/backup/localdisk internal/server/logtap internal/backup/objstore " +
		"internal/backup/objstore/bucket internal/sys/durable internal/health internal/sys/host internal/server/remembered " +
		"internal/text/textformat realnet realnet/operator realnet/serverdir realnet/backup realnet/trust realnet/wire",
		tests: "core/raft core/store internal/backup/objstore/bucket/buckettest internal/sys/disk " +
			"internal/testing/platter pgregory.net/rapid"},
	{name: "internal/backup/localdisk", ours: "core/chat internal/backup/objstore/bucket internal/server/remembered realnet/sqlite"},
	{name: "internal/backup/objstore/bucket/buckettest", ours: "internal/backup/objstore/bucket",
		modules: "github.com/johannesboyne/gofakes3"},
	{name: "internal/testing/slacktest"},
	{name: "cmd/internal/helppage", ours: "internal/testing/refpage", modules: "github.com/spf13"},
	{name: "cmd/internal/hinttest", ours: "cmd/internal/suggest internal/testing/tier", modules: "github.com/spf13"},
	{name: "internal/terminal/textio", ours: "internal/text/textfile realnet/trust", modules: "golang.org/x/sys golang.org/x/term"},
	{name: "internal/backup/objstore/bucket", ours: "internal/sys/durable internal/sys/junkfiles internal/backup/objstore internal/sys/host internal/auth/secretscope internal/text/textfile",
		modules: "github.com/minio/minio-go/v7", tests: "github.com/johannesboyne/gofakes3"},
	{name: "internal/terminal/departure", ours: "internal/terminal/invites internal/terminal/overview internal/terminal/shell core/chat realnet/wire",
		modules: "github.com/spf13"},
	{name: "internal/terminal/invites", ours: "internal/terminal/shell core/chat core/replica realnet/trust realnet/wire"},
	{name: "internal/terminal/overview", ours: "core/chat internal/text/period realnet/trust realnet/wire", modules: "github.com/clipperhouse/displaywidth github.com/dustin/go-humanize"},
	{name: "internal/terminal/botsetup", ours: "internal/terminal/overview internal/terminal/safe internal/text/textfile core/chat", tests: goCmp},
	{name: "internal/terminal/exit"},
	{name: "internal/terminal/safe"},
	{name: "internal/terminal/geotag"},
	{name: "internal/text/when", ours: "internal/sys/tzdb core/chat", tests: "internal/testing/whentest " + goja},
	{name: "internal/terminal/localfile", ours: "internal/text/safename", modules: "golang.org/x/sys"},
	{name: "internal/terminal/format", ours: "internal/sys/tzdb core/chat realnet/wire", modules: "golang.org/x/text", tests: "internal/text/accountname"},
	{name: "internal/terminal/problem", ours: inTerminal("exit format safe") + "internal/terminal/shell core/replica core/chat core/session realnet/client realnet/trust",
		modules: "github.com/spf13", tests: "core/replica realnet/loopback"},
	{name: "internal/terminal/textinput", ours: inTerminal("problem textio") + "internal/text/textfile", tests: inTerminal("exit")},
	{name: "internal/terminal/event", ours: inTerminal("format") + "core/chat core/replica", tests: "internal/testing/mentiontest"},
	{name: "internal/terminal/attention", ours: inTerminal("event") + "core/chat"},
	{name: "internal/terminal/render", ours: inTerminal("event format problem safe") + "internal/text/when " +
		"internal/text/markup internal/terminal/overview core/chat core/replica realnet/emoji " +
		"linearizability realnet/client core/session",
		tests: examples},
	{name: "internal/terminal/profile", ours: inTerminal("editor event exit format problem safe") +
		"internal/sys/durable internal/text/textfile internal/terminal/shell core/chat core/replica core/session realnet/client"},
	{name: "internal/terminal/editor", ours: inTerminal("safe"), modules: "github.com/clipperhouse/displaywidth golang.org/x/term golang.org/x/text"},
	{name: "internal/terminal/app", ours: inTerminal("exit problem profile render safe textinput") + "internal/terminal/shell " +
		"core/chat core/replica core/session linearizability realnet/client realnet/recording realnet/trust", modules: "github.com/spf13 golang.org/x/term"},
	{name: "internal/terminal/cluster", ours: "internal/sys/tzdb " + inTerminal("app attention event exit format problem profile render safe") +
		"internal/sys/onpanic internal/terminal/departure internal/terminal/invites internal/terminal/overview internal/terminal/shell internal/auth/totp core/raft " +
		"internal/text/markup core/chat core/replica core/session realnet/client realnet/trust"},
	{name: "internal/terminal/botform", ours: inTerminal("cluster event exit problem profile safe") + "core/chat"},
	{name: "cmd/parley/internal/demo", ours: inTerminal("app exit problem render") +
		"core/chat core/raft core/replica linearizability realnet realnet/serverdir realnet/client " +
		"internal/sys/process realnet/loopback realnet/recording realnet/trust"},
	{name: "cmd/parley/internal/check", ours: inTerminal("app exit problem render safe") +
		"linearizability realnet/progress", modules: "github.com/spf13"},
	{name: "cmd/parley/internal/linemode", ours: inTerminal("app attention botform cluster editor event exit format problem profile render safe textinput") +
		"cmd/internal/suggest internal/sys/onpanic core/chat core/replica internal/text/accountname realnet/emoji realnet/client realnet/progress",
		tests: inParley("verbs") + "core/session internal/testing/attentiontest realnet/realnettest realnet/trust"},
	{name: "cmd/parley/internal/hideterm", std: "syscall"},
	{name: "cmd/parley/internal/tui", ours: inTerminal("app attention botform cluster editor event exit format problem localfile profile render safe textinput") + "internal/text/when " +
		inParley("hideterm linemode") + "internal/text/safename internal/terminal/textio realnet/client " +
		"cmd/internal/suggest internal/sys/onpanic core/chat core/replica internal/text/accountname internal/text/emojiname internal/text/markup",
		modules: "charm.land github.com/charmbracelet",
		tests:   "internal/testing/attentiontest realnet/client realnet/realnettest"},
	{name: "cmd/parley/internal/mcp", ours: inTerminal("cluster event exit format problem render safe textinput") +
		"core/chat core/replica realnet/client", modules: mcpSDK + " github.com/google/jsonschema-go"},
	{name: "cmd/parley/internal/verbs", ours: "internal/sys/tzdb " + inTerminal("app attention botform cluster editor event exit format geotag localfile problem profile render safe textinput") + "internal/text/when " +
		inParley("check demo linemode mcp tui") + "internal/text/settingtext " +
		"internal/terminal/botsetup internal/terminal/departure internal/terminal/invites internal/terminal/overview internal/text/safename internal/terminal/shell " +
		"internal/slack/exporter internal/text/accountname internal/text/emojiname internal/text/markup internal/auth/totp internal/text/textfile " +
		"cmd/internal/shorthelp cmd/internal/suggest core/chat core/feed core/replica " +
		"core/session realnet realnet/client realnet/photo realnet/progress realnet/trust", modules: "github.com/spf13",
		tests: "cmd/internal/helppage cmd/internal/hinttest internal/testing/refpage golang.org/x/text"},
	{name: "cmd/parley", ours: inParley("verbs")},
	{name: "cmd/parley/e2e",
		tests: inTerminal("app cluster exit format profile render") + inParley("verbs demo") + testscript + " " + mcpSDK + " " +
			"cmd/internal/hinttest internal/testing/formbot internal/auth/totp internal/auth/openid realnet/wire core/chat core/raft core/replica core/store core/session linearizability realnet realnet/operator realnet/serverdir realnet/backup realnet/client realnet/realnettest realnet/trust realnet/web"},

	// Each package of the server program imports only those that stand above it here.
	{name: "cmd/parleyd/internal/servertest"},

	{name: "cmd/parleyd/internal/cli", ours: "internal/text/textfile internal/text/period internal/text/textformat cmd/internal/exitcode internal/terminal/shell internal/terminal/textio " +
		"internal/terminal/overview core/chat core/raft core/replica core/store realnet realnet/operator realnet/serverdir realnet/sqlite realnet/trust realnet/wire",
		modules: "github.com/spf13 golang.org/x/term", tests: "realnet/realnettest"},
	{name: "internal/health", ours: "internal/text/textformat core/chat core/raft core/replica internal/server/latency realnet/wire", tests: rapid},
	{name: "cmd/parleyd/internal/status", ours: "internal/backup/backupcrypt internal/backup/objstore/bucket internal/health " + inParleyd("cli") + "internal/sys/adminsocket internal/server/exposure " +
		"internal/terminal/overview core/chat core/raft core/replica core/row internal/server/latency internal/server/longtask " +
		"realnet realnet/operator realnet/serverdir realnet/client realnet/trust realnet/wire",
		modules: "github.com/spf13"},
	{name: "cmd/parleyd/internal/setup", ours: "core/chat/tlsdomain internal/backup/localdisk internal/server/remembered internal/backup/objstore/bucket " + inParleyd("cli status") + "internal/sys/durable internal/terminal/shell core/chat " +
		"internal/terminal/overview internal/auth/openid realnet realnet/operator realnet/serverdir realnet/trust realnet/web realnet/wire",
		modules: "github.com/spf13"},
	{name: "cmd/parleyd/internal/admin", ours: inParleyd("cli status setup") + "internal/sys/adminsocket internal/server/mailconfig " +
		"internal/server/exposure internal/auth/secretscope " +
		"internal/text/settingtext internal/backup/backupcrypt internal/terminal/botsetup internal/terminal/departure internal/terminal/invites internal/terminal/overview internal/terminal/shell core/chat core/raft core/replica linearizability " +
		"internal/backup/objstore/bucket internal/auth/openid linearizability/transcribe realnet realnet/operator realnet/serverdir realnet/trust realnet/web realnet/wire",
		modules: "github.com/spf13 golang.org/x/term"},
	{name: "cmd/parleyd/internal/storage", ours: "internal/sys/process internal/terminal/overview internal/terminal/shell cmd/parleyd/internal/cli cmd/parleyd/internal/setup " +
		"cmd/parleyd/internal/status core/chat core/raft core/replica core/store core/row internal/sys/adminsocket " +
		"internal/backup/backupcrypt internal/backup/backupfiles internal/backup/backuplog " +
		"internal/backup/localdisk internal/server/logtap internal/backup/objstore " +
		"internal/backup/objstore/bucket internal/backup/schedule internal/sys/disk internal/sys/durable " +
		"internal/health internal/sys/host internal/server/longtask internal/server/remembered internal/text/textformat realnet realnet/operator realnet/offline realnet/serverdir realnet/backup " +
		"internal/text/settingtext realnet/client realnet/progress realnet/sqlite realnet/trust realnet/web realnet/wire",
		modules: "github.com/spf13",
		tests:   "internal/backup/objstore/bucket/buckettest"},
	{name: "cmd/parleyd/internal/slack", ours: inParleyd("cli status admin storage") +
		"internal/terminal/overview internal/terminal/shell internal/slack/archive internal/slack/exporter internal/slack/importer core/chat " +
		"core/replica core/store core/row core/session realnet realnet/operator realnet/offline realnet/serverdir realnet/progress realnet/sqlite realnet/trust " +
		"internal/backup/backupfiles internal/slack/mattermost realnet/backup realnet/wire",
		modules: "github.com/spf13 golang.org/x/term"},
	{name: "cmd/parleyd/internal/sample", ours: "core/chat realnet realnet/client realnet/operator realnet/progress " +
		"realnet/serverdir"},
	{name: "cmd/parleyd/internal/bootstrapio", ours: "internal/text/textfile internal/health " + inParleyd("cli") +
		"internal/server/bootstrap core/raft internal/sys/durable realnet realnet/serverdir realnet/wire"},
	{name: "cmd/parleyd/internal/serve", ours: "internal/terminal/shell cmd/parleyd/internal/bootstrapio cmd/parleyd/internal/cli " +
		"cmd/parleyd/internal/sample cmd/parleyd/internal/setup cmd/parleyd/internal/status " +
		"cmd/parleyd/internal/storage core/chat core/raft core/replica core/store internal/sys/adminsocket " +
		"internal/backup/schedule internal/daemon internal/server/exposure internal/health internal/sys/host " +
		"internal/server/latency internal/text/textfile realnet realnet/operator realnet/serverdir realnet/client realnet/diary realnet/monitor " +
		"internal/sys/process realnet/progress realnet/sqlite realnet/trust realnet/web realnet/wire",
		modules: "github.com/spf13",
		tests:   "cmd/parleyd/internal/servertest realnet/realnettest"},
	{name: "cmd/parleyd/internal/program", ours: "internal/sys/tzdb " + inParleyd("cli status setup admin storage slack serve") +
		"cmd/internal/shorthelp cmd/internal/suggest realnet realnet/progress",
		modules: "github.com/spf13", tests: "cmd/internal/hinttest"},
	{name: "cmd/parleyd/parleydtest", ours: inParleyd("cli program serve") + "realnet"},
	{name: "cmd/parleyd", ours: inParleyd("program")},
	{name: "cmd/parleyd/e2e",
		tests: inParleyd("cli program status setup admin storage slack serve servertest") +
			"internal/backup/schedule internal/server/remembered " +
			"internal/sys/durable realnet realnet/operator realnet/offline realnet/serverdir realnet/backup realnet/progress realnet/web github.com/spf13 google.golang.org/grpc " +
			"internal/backup/localdisk internal/backup/objstore/bucket/buckettest github.com/minio/minio-go/v7 " +
			"filippo.io/age internal/sys/adminsocket internal/backup/backupfiles internal/backup/objstore/bucket cmd/internal/helppage cmd/internal/hinttest internal/terminal/invites " +
			"internal/slack/exporter internal/testing/slacktest cmd/parleybench/gauge core/chat core/raft core/replica core/store core/row core/session internal/testing/refpage linearizability " +
			"internal/auth/totp internal/auth/openid internal/testing/passkeytest realnet/client realnet/monitor realnet/realnettest realnet/recording realnet/sqlite realnet/trust realnet/wire"},

	{name: "cmd/parleysim/internal/challenge"},
	{name: "cmd/parleysim/internal/player", ours: "sim"},
	{name: "cmd/parleysim", ours: "cmd/internal/suggest linearizability core/chat core/raft core/replica core/store core/row realnet/diary " +
		"realnet/wire sim sim/explore sim/plan realnet/progress cmd/parleysim/internal/challenge internal/sys/revision internal/testing/simnames internal/testing/watchdog",
		modules: "github.com/spf13 google.golang.org/protobuf",
		tests:   "cmd/internal/hinttest core/chat core/raft " + chromedp},
	{name: "cmd/parleybench/internal/aged", ours: "internal/testing/slacktest cmd/parleybench/gauge core/chat core/replica " +
		"internal/sys/process realnet realnet/client realnet/loopback realnet/wire", modules: "golang.org/x/sys"},
	{name: "cmd/parleybench/internal/delay"},
	{name: "cmd/parleybench/internal/pushmock"},
	{name: "cmd/parleybench/internal/day", ours: "cmd/parleybench/gauge"},
	{name: "cmd/parleybench", ours: "cmd/internal/suggest internal/testing/webfailover internal/testing/oidctest internal/auth/openid internal/text/textfile internal/testing/slacktest " +
		"cmd/parleybench/gauge cmd/parleybench/internal/aged cmd/parleybench/internal/day cmd/parleybench/internal/delay " +
		"cmd/parleybench/internal/pushmock " + machines + " linearizability realnet realnet/operator realnet/serverdir realnet/client realnet/loopback " +
		"internal/sys/process realnet/recording realnet/web realnet/wire",
		modules: websocket},
	{name: "cmd/parleystorm", ours: "cmd/parleystorm/internal/storm"},
	{name: "cmd/parleystorm/internal/storm", ours: "internal/sys/tzdb cmd/internal/exitcode internal/sys/host internal/sys/process " +
		machines + " linearizability linearizability/transcribe " +
		"realnet realnet/operator realnet/offline realnet/serverdir realnet/client realnet/loopback realnet/recording realnet/trust realnet/wire " +
		// Only the files for virtual time, which have build tags, import the rest.
		"cmd/parleyd/parleydtest cmd/parleystorm/internal/webclient cmd/parleystorm/internal/virtual internal/testing/platter " +
		"internal/sys/disk realnet/backup realnet/bot realnet/sqlite cmd/parleystorm/internal/socketbot",
		modules: "google.golang.org/grpc filippo.io/age github.com/johannesboyne/gofakes3"},
	{name: "cmd/parleystorm/internal/webclient", ours: "core/chat core/replica core/session internal/testing/webfailover realnet/client realnet/wire",
		modules: websocket + " google.golang.org/protobuf"},
	{name: "cmd/parleystorm/internal/virtual", tests: "golang.org/x/net/nettest"},
	{name: "cmd/parleystorm/internal/socketbot", modules: websocket},
	// It measures others, too, and knows nothing of ours.
	{name: "cmd/parleybench/gauge", modules: "github.com/HdrHistogram/hdrhistogram-go"},
}

// These functions write out the names of internal packages, each followed by a space.
func inRealnet(names string) string  { return below("realnet/internal/", names) }
func inTerminal(names string) string { return below("internal/terminal/", names) }
func inParley(names string) string   { return below("cmd/parley/internal/", names) }
func inParleyd(names string) string  { return below("cmd/parleyd/internal/", names) }

func inSim(names string) string { return below("sim/internal/", names) }

// ofSim is inSim, with the plans and the state machines.
func ofSim(names string) string { return machines + " sim/plan " + inSim(names) }

func below(dir, names string) string { return dir + strings.Join(strings.Fields(names), " "+dir) + " " }

// The rooms in which the same inputs must give the same outputs for ever.
func deterministic(name string) bool {
	return name == "sim" || name == "sim/plan" || strings.HasPrefix(name, "sim/internal/") || name == "sim/explore" ||
		name == "internal/testing/webfailover" || name == "internal/server/bootstrap" || name == "internal/testing/simnames" ||
		name == "linearizability/transcribe" || strings.HasPrefix(name, "core/") && name != "core/replica/storagetest"
}

// Nothing that a binary contains may reach these.
var testOnly = strings.Fields("testing internal/testing/encodingtest internal/testing/whentest internal/testing/mailtest " +
	"internal/testing/attentiontest internal/testing/mentiontest internal/testing/refpage internal/testing/proctest internal/testing/tier " +
	"cmd/parleyd/parleydtest cmd/parleystorm/internal/webclient cmd/parleystorm/internal/socketbot cmd/parleystorm/internal/virtual " +
	"cmd/internal/helppage cmd/internal/hinttest cmd/parleyd/internal/servertest internal/backup/objstore/bucket/buckettest core/replica/storagetest " +
	"realnet/internal/testport internal/testing/pushtest realnet/realnettest sim/internal/simtest internal/testing/platter " +
	examples + " " + rapid + " " + goCmp + " " + goja + " " + chromedp + " " + testscript)
