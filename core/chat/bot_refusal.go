package chat

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Some senders take a refusal for a success, so a bot's last one is kept for administrators. Most refusals never reach
// the log. The server that has answered tells of them, as it tells of its warnings.

// BotRefusal is a call over HTTP that was refused. Each text is a line of at most MaxRefusalText characters.
type BotRefusal struct {
	Error   string `json:"error"`             // Slack's word, such as not_in_channel
	Method  string `json:"method"`            // such as chat.postMessage
	Channel string `json:"channel,omitempty"` // the conversation that the call has named
	Date    int64  `json:"date_ms"`
}

// MaxRefusalText bounds the texts of a BotRefusal.
const MaxRefusalText = 100

func (r BotRefusal) isValid() bool {
	return !slices.ContainsFunc([]string{r.Error, r.Method, r.Channel}, func(text string) bool {
		return utf8.RuneCountInString(text) > MaxRefusalText || !validLine(text)
	})
}

func (r BotRefusal) clone() BotRefusal {
	return BotRefusal{strings.Clone(r.Error), strings.Clone(r.Method), strings.Clone(r.Channel), r.Date}
}

// NoteRefusal replaces the last refusal of the bot whose token has this hash. The bot may be suspended.
type NoteRefusal struct {
	Hash    InviteHash
	Refusal BotRefusal
}

func (NoteRefusal) info() Info {
	return Info{Kind: 144, Name: "noterefusal", Level: Continuity, From: FromOperators, Rate: Unlimited}
}

func (c NoteRefusal) appendTo(b []byte) []byte {
	r := c.Refusal
	b = appendText(appendText(appendText(append(b, c.Hash[:]...), r.Error), r.Method), r.Channel)
	return appendNumber(b, zigzag(r.Date))
}

func (NoteRefusal) decode(r *reader) Command {
	return NoteRefusal{InviteHash(r.token()), BotRefusal{r.text(), r.text(), r.text(), unzigzag(r.number())}}
}

func (c NoteRefusal) apply(s *State, x execution) {
	switch b, found := s.botWithToken(c.Hash); {
	case !found:
		x.out.Result.Code = NoSuchHook
	case c.Refusal.Error == "" || !c.Refusal.isValid():
		x.out.Result.Code = BadText
	default:
		b.refusal = c.Refusal.clone()
		s.bots.put(s, b)
	}
}

func (s *State) botWithToken(hash InviteHash) (botRecord, bool) {
	if p := s.programs.byHash[hash]; p != nil && p.room == 0 {
		return s.botRecord(p.account.uid), true
	}
	return botRecord{}, false
}

// IsWorthNoting says whether a refusal should go into the log. A bot that keeps failing in one way costs
// an entry a minute.
func (s *State) IsWorthNoting(c NoteRefusal) bool {
	b, found := s.botWithToken(c.Hash)
	last := b.refusal
	if ageMs := c.Refusal.Date - last.Date; max(ageMs, -ageMs) < minuteMs {
		last.Date = c.Refusal.Date
	}
	return found && s.level >= Continuity && last != c.Refusal
}
