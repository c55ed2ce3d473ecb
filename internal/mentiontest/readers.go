package mentiontest

// Reading is a message as ada gets it. Unless it says otherwise, bob has written it in a room.
type Reading struct {
	Body     string
	Told     string // what the server says: "yes", "no", or nothing
	Direct   bool
	Own      bool
	Notice   bool
	QuotesMe bool
	Mentions bool // her
}

// Readings is the table by which the page and the terminal decide whether a message mentions its reader.
var Readings = []Reading{
	{Body: "@oncall look", Told: "yes", Mentions: true},
	{Body: "@oncall look", Told: "yes", Direct: true, Mentions: true},
	{Body: "@oncall look", Told: "no"},
	{Body: "@here look", Told: "no"},
	{Body: "@ada look", Told: "no"},
	{Body: "look", Told: "no", QuotesMe: true},
	{Body: "", Told: "yes"}, // a copy that an erasure has emptied

	// An older server says nothing.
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
