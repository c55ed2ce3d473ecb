package mentiontest

// ReceiveCase is a test case: a message as ada receives it. By default, bob wrote it in a room.
type ReceiveCase struct {
	Body     string
	Told     string // whether the server reports a mention: "yes", "no", or "" if it doesn't say
	Direct   bool
	Own      bool
	Notice   bool
	QuotesMe bool
	Mentions bool // expected result: the message mentions ada
}

// ReceiveCases lists the test cases for how the web app and the terminal client decide whether a message mentions its
// reader.
var ReceiveCases = []ReceiveCase{
	{Body: "@oncall look", Told: "yes", Mentions: true},
	{Body: "@oncall look", Told: "yes", Direct: true, Mentions: true},
	{Body: "@oncall look", Told: "no"},
	{Body: "@here look", Told: "no"},
	{Body: "@ada look", Told: "no"},
	{Body: "look", Told: "no", QuotesMe: true},
	{Body: "", Told: "yes"}, // a copy whose text was erased

	// The server has reported no mention.
	{Body: "@oncall look"},
	{Body: "look, @Ada.", Mentions: true},
	{Body: "@ada look", Direct: true, Mentions: true},
	{Body: "@adam `@ada` me@ada ＠ada"},
	{Body: "@here look", Mentions: true},
	{Body: "@channel look", Mentions: true},
	{Body: "@everyone look", Direct: true},
	{Body: "@ada @channel", Own: true},
	{Body: "set the topic: @ada", Notice: true},
	{Body: "look", QuotesMe: true, Mentions: true},
	{Body: "look", QuotesMe: true, Direct: true},
	{Body: "look", QuotesMe: true, Own: true},
	{Body: "", QuotesMe: true},
}
