package chat

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// A bot's message may have buttons. They are stored in a row of their own, which every edit replaces and which is
// erased with the message. The message's text stays the only thing that search, exports and older clients see.

// BadBlocks means that a message's blocks are malformed, exceed 32 KiB or 100 buttons, or contain an overlong field.
// Rejected: send fewer or shorter buttons.
const BadBlocks Code = "E_BAD_BLOCKS"

const (
	// MaxBlocksBytes is the maximum length of EncodedBlocks.
	MaxBlocksBytes = 32 << 10
	// MaxButtons is the maximum number of buttons on one message.
	MaxButtons = 100
	// MaxButtonLabelBytes is the maximum length of Button.Label.
	MaxButtonLabelBytes = 300
)

// Blocks is the interactive part of a bot's message.
type Blocks struct {
	// JSON is the message's layout in Slack's format, or empty. It is stored only so that the bot can read it back.
	JSON    string
	Buttons []Button // in display order
}

// Button is a control on a bot's message. All of its strings are plain text.
type Button struct {
	BlockID  string // adjacent buttons with the same BlockID form one row
	ActionID string
	Label    string
	Value    string
	URL      string // a page that the click also opens, or empty
	Style    ButtonStyle
	Confirm  Confirmation
	// Input makes the control a menu or input field. Its Style is then UnavailableControl, for the sake of older clients.
	Input EncodedInput
}

// Confirmation is the dialog that clients show before they send a button click. The zero value means no dialog.
type Confirmation struct{ Title, Text, Yes, No string }

// ButtonStyle is how a button is drawn.
type ButtonStyle uint8

// The button styles.
const (
	DefaultButton ButtonStyle = iota
	PrimaryButton
	DangerButton
	UnavailableControl // stands for an unsupported control, such as a menu, and cannot be clicked
)

// EncodedBlocks is the encoding of a message's buttons and layout (Blocks). It is a string so that commands and
// messages can be compared with ==, and is empty if there are none.
type EncodedBlocks string

// Check returns an error that names the first limit that the blocks exceed.
func (b Blocks) Check() error {
	switch size := len(b.Encode()); {
	case size > MaxBlocksBytes:
		return fmt.Errorf("the blocks have %d bytes, but the limit is %d", size, MaxBlocksBytes)
	case len(b.Buttons) > MaxButtons:
		return fmt.Errorf("the message has %d buttons, but the limit is %d", len(b.Buttons), MaxButtons)
	case !validText(b.JSON):
		return errors.New("the blocks are not valid UTF-8, or contain a NUL")
	}
	for i, button := range b.Buttons {
		if err := button.check(); err != nil {
			return fmt.Errorf("button %d: %w", i+1, err)
		}
	}
	return nil
}

func (b Button) check() error {
	for _, field := range []struct {
		name, text string
		maxBytes   int
	}{
		{"block ID", b.BlockID, 255}, {"action ID", b.ActionID, 255}, {"label", b.Label, MaxButtonLabelBytes},
		{"value", b.Value, 8000}, {"URL", b.URL, 3000},
		{"confirmation title", b.Confirm.Title, 400}, {"confirmation text", b.Confirm.Text, 1200},
		{"confirm label", b.Confirm.Yes, 400}, {"deny label", b.Confirm.No, 400},
	} {
		if len(field.text) > field.maxBytes {
			return fmt.Errorf("the %s has %d bytes, but the limit is %d", field.name, len(field.text), field.maxBytes)
		}
		if !validText(field.text) {
			return fmt.Errorf("the %s is not valid UTF-8, or contains a NUL", field.name)
		}
	}
	switch {
	case b.Label == "" || strings.ContainsFunc(b.Label, chars.IsControl):
		return errors.New("the label must be one line of text")
	case b.URL != "" && !isWebURL(b.URL):
		return errors.New("the URL must start with https:// or http://")
	case b.Style > UnavailableControl:
		return fmt.Errorf("unknown style %d", b.Style)
	case b.Input != "" && b.Style != UnavailableControl:
		return errors.New("a menu cannot have a style")
	case b.Input != "":
		return b.Input.Decode().check()
	}
	return nil
}

func (b Button) isAvailable() bool {
	return b.Input != "" || (b.Label != "" && b.Style != UnavailableControl)
}

func (b Blocks) hasMenus() bool {
	return slices.ContainsFunc(b.Buttons, func(button Button) bool { return button.Input != "" })
}

// level returns the feature level that a command with these blocks requires.
func (e EncodedBlocks) level() uint8 {
	if b, _ := e.Decode(); b.hasMenus() {
		return LevelPrivateItems
	}
	return Level13
}

// Encode returns the encoding of the blocks, which is empty for the zero value.
func (b Blocks) Encode() EncodedBlocks {
	if b.JSON == "" && len(b.Buttons) == 0 {
		return ""
	}
	return EncodedBlocks(codec.Encode(b.fields))
}

// Decode is the inverse of Blocks.Encode. It returns false for a malformed or oversized encoding.
func (e EncodedBlocks) Decode() (Blocks, bool) {
	if e == "" || len(e) > MaxBlocksBytes {
		return Blocks{}, e == ""
	}
	var b Blocks
	if codec.Decode(string(e), b.fields) != nil || (b.JSON == "" && b.Buttons == nil) {
		return Blocks{}, false
	}
	return b, true
}

func (b *Blocks) fields(v *codec.Visitor) {
	v.Text(&b.JSON)
	for i := range v.List(&b.Buttons, 10) {
		b.Buttons[i].fields(v)
	}
	if b.hasMenus() || len(v.In.Rest) > 0 { // inputs were added to a released encoding
		for i := range b.Buttons {
			v.Text(&b.Buttons[i].Input)
		}
		v.Require(b.hasMenus(), codec.ErrNotCanonical)
	}
}

func (b *Button) fields(v *codec.Visitor) {
	v.Text(&b.BlockID, &b.ActionID, &b.Label, &b.Value, &b.URL, &b.Confirm.Title, &b.Confirm.Text, &b.Confirm.Yes)
	v.Text(&b.Confirm.No)
	v.Byte(&b.Style)
}

// Buttons returns the buttons of a message.
func (m *Message) Buttons() []Button {
	b, _ := m.Blocks.Decode()
	return b.Buttons
}

// BlocksFor returns a message's buttons as an account may read them. Only the author also gets the Slack layout.
func (m *Message) BlocksFor(reader UID) EncodedBlocks {
	if m.Blocks == "" || reader == m.Author {
		return m.Blocks
	}
	return Blocks{Buttons: m.Buttons()}.Encode()
}

// Version identifies the current text and buttons of a message. It is the log index of the entry that wrote them.
func (m *Message) Version() uint64 { return max(m.Index, m.Edited) }

// refuseIfInvalid returns an error code unless the author is a bot and the buttons are valid.
func (e EncodedBlocks) refuseIfInvalid(author *account) Code {
	switch b, ok := e.Decode(); {
	case e == "":
	case !author.program:
		return NotBot
	case !ok || b.Check() != nil || slices.ContainsFunc(b.Buttons, isTextField):
		return BadBlocks
	}
	return OK
}

func isTextField(b Button) bool { return b.Input.Decode().Kind.IsTyped() }

// sendWithBlocks applies a Send of a message that has buttons.
func sendWithBlocks(s *State, x execution, c Send) {
	blocks := c.Blocks
	x.out.Result.Code = blocks.refuseIfInvalid(x.caller())
	if x.out.Result.Code != OK {
		return
	}
	c.Blocks = ""
	c.apply(s, x)
	if x.out.Result.Code == OK {
		x.out.Message.Blocks = blocks
		saveBlocks(s, x.at, x.out.Message, x.out)
	}
}

// saveBlocks replaces the stored buttons of a new, edited or deleted message.
func saveBlocks(s *State, at Stamp, msg *Message, out *Outcome) {
	if msg.Blocks == "" {
		dropBlocks(s, msg, out)
		return
	}
	stored := storedBlocks{msg.Conversation, msg.Seq, msg.Index, at.Index, string(msg.Blocks)}
	out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: rowOf(blocksTable, &stored)})
	blocksKeys.put(at, msg, out)
}

func dropBlocks(s *State, msg *Message, out *Outcome) {
	if s.MayHaveBlocks(msg) {
		s.erasure.deleteRow(blocksTable, rowKey{uint64(msg.Conversation), msg.Seq}, out)
		blocksKeys.drop(s, msg, out)
	}
}

// MayHaveBlocks reports whether a message can have buttons, because its author is or was a bot. For other messages,
// readers need not read the rows of BlocksRanges.
func (s *State) MayHaveBlocks(msg *Message) bool {
	p := s.bots.find(msg.Author)
	return s.level >= levelInteractions && p != nil && !p.account.isIntegrationPlaceholder()
}

// MaxBlocksSize returns how many bytes of buttons a read must allow for with each message.
func (bs *Bots) MaxBlocksSize() int {
	if len(bs.all) == 0 {
		return 0
	}
	return MaxBlocksBytes
}

// storedBlocks is the database row that holds the buttons of one message.
type storedBlocks struct {
	conversation ConversationID
	seq          uint64
	message      uint64 // log index of the message
	version      uint64
	encoded      string
}

func (b *storedBlocks) columns(c *columnVisitor) {
	c.number("conversation", &b.conversation)
	c.number("seq", &b.seq)
	c.number("message", &b.message)
	c.number("version", &b.version)
	c.blob("blocks", &b.encoded)
}

var blocksTable = &row.Table{Name: "message_blocks", Key: 2, Later: true, Columns: columnsOf(new(storedBlocks))}

var blocksState = &table{
	Table: blocksTable, forget: outlivesAccounts,
	salvage: func(m *mender, rows []row.Row) {
		m.keepRowsWithMessage(rowsWhere(rows, func(b storedBlocks) bool {
			msg := m.messages[b.message]
			// A message whose text was lost may have been deleted or erased.
			return msg != nil && !msg.Unsent() && msg.Body != lostBody
		}))
		if len(rows) > 0 {
			m.s.level = max(m.s.level, Level13)
		}
	},
	restore: restoresAsInBackup,
}

// BlocksRanges returns the database ranges that hold the buttons of the messages from…to of a conversation.
func BlocksRanges(id ConversationID, from, to uint64) []row.Range {
	return WithKeyCopies(row.Range{Table: blocksTable, Eq: int64(id), From: int64(from), To: int64(to)})
}

// FetchedBlocks holds the buttons of some messages, as read from the store.
type FetchedBlocks struct{ list []storedBlocks }

// BlocksOf decodes the buttons among rows that were read for BlocksRanges. It returns an error if a row has been lost.
func BlocksOf(rows []row.Row) (fetched FetchedBlocks, others []row.Row, err error) {
	var keys []row.Row
	for _, r := range rows {
		switch r.Table {
		case blocksTable:
			var b storedBlocks
			readRow(r.Values, &b)
			fetched.list = append(fetched.list, b)
		case blocksKeyTable:
			keys = append(keys, r)
		default:
			others = append(others, r)
		}
	}
	for _, r := range keys {
		if fetched.find(uint64(r.Column("message").Int)).encoded == "" {
			key := keyOf(r)
			return FetchedBlocks{}, nil, fmt.Errorf("the blocks of message %d of conversation %d are missing", key[1], key[0])
		}
	}
	return fetched, others, nil
}

func (f FetchedBlocks) find(message uint64) storedBlocks {
	if i := slices.IndexFunc(f.list, func(b storedBlocks) bool { return b.message == message }); i >= 0 {
		return f.list[i]
	}
	return storedBlocks{}
}

// TotalBytes returns the total size of the blocks.
func (f FetchedBlocks) TotalBytes() (n int) {
	for _, b := range f.list {
		n += len(b.encoded)
	}
	return n
}

// ForMessage returns the buttons of a message, which must already include its latest edit.
func (f FetchedBlocks) ForMessage(msg *Message) EncodedBlocks {
	if b := f.find(msg.Index); b.version == msg.Version() && !msg.Unsent() {
		return EncodedBlocks(b.encoded)
	}
	return ""
}

// EncodeClickedButton returns the data that the leader attaches to the log entry of a button click, as Evidence.Text. It
// consists of the message's stored version and the clicked button, if that exists. It is empty if the message with this
// log index has no buttons. All controls follow if the message has menus, because a click includes their values.
func (f FetchedBlocks) EncodeClickedButton(message uint64, c Interact) string {
	stored := f.find(message)
	if stored.encoded == "" {
		return ""
	}
	evidence := codec.AppendNumber(nil, stored.version)
	if b, _ := EncodedBlocks(stored.encoded).Decode(); c.Button < uint64(len(b.Buttons)) {
		evidence = append(evidence, codec.Encode(b.Buttons[c.Button].fields)...)
		if b.hasMenus() {
			evidence = append(evidence, Blocks{Buttons: b.Buttons}.Encode()...)
		}
	}
	return string(evidence)
}

// clickedButtons decodes the result of EncodeClickedButton. It returns the controls that it contains, and the index of
// the clicked button among them. The version is 0 if the message has no buttons.
func (ev Evidence) clickedButtons(button uint64) (version uint64, buttons []Button, index uint64) {
	v := codec.Decoder([]byte(ev.Text))
	var clicked Button
	v.Number(&version)
	clicked.fields(v)
	if all, _ := EncodedBlocks(v.In.Rest).Decode(); all.hasMenus() {
		return version, all.Buttons, button
	} else if v.In.End() != nil {
		return version, nil, 0
	}
	return version, []Button{clicked}, 0
}
