package wire

import (
	"errors"
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
)

// privateItemCodecs encode, decode and validate the command and query for private replies, notices and forms.
var privateItemCodecs = []*callCodec{
	newCallCodec(
		func(c chat.MarkPrivate) *Call_MarkPrivate {
			return &Call_MarkPrivate{&MarkPrivate{Id: c.ID, Dismiss: c.Dismiss}}
		},
		func(w *Call) (chat.MarkPrivate, error) {
			return chat.MarkPrivate{ID: w.GetMarkPrivate().GetId(), Dismiss: w.GetMarkPrivate().GetDismiss()}, nil
		},
		noTextToCheck[chat.MarkPrivate],
	),
	newCallCodec(
		func(replica.ListPrivate) *Call_ListPrivate { return &Call_ListPrivate{&ListPrivate{}} },
		func(*Call) (replica.ListPrivate, error) { return replica.ListPrivate{}, nil },
		noTextToCheck[replica.ListPrivate],
	),
}

func encodePrivateList(l *replica.PrivateList) *PrivateList {
	if l == nil {
		return nil
	}
	w := &PrivateList{}
	for _, item := range l.Items {
		w.Items = append(w.Items, encodePrivateItem(item))
	}
	return w
}

func decodePrivateList(w *PrivateList) (*replica.PrivateList, error) {
	list, err := decodeEach("private items", w.GetItems(), func(m *PrivateItem) (chat.PrivateItem, error) {
		return decodePrivateItem(m), text("bot name", m.GetBotName())
	})
	return &replica.PrivateList{Items: list}, err
}

func encodePrivateItem(p chat.PrivateItem) *PrivateItem {
	if p.ID == 0 {
		return nil
	}
	return &PrivateItem{Id: p.ID, Kind: PrivateKind(p.Kind), Version: p.Version, Bot: uint64(p.Bot), BotName: p.BotName,
		Date: p.Date, Conversation: uint64(p.Conversation), Thread: p.Thread, After: p.After, Text: p.Text,
		Blocks: encodeBlocks(p.Blocks), Seen: p.Seen, Trigger: p.Trigger, Form: encodeForm(p.Form),
		State: FormState(p.State), Submission: p.Submission}
}

func decodePrivateItem(w *PrivateItem) chat.PrivateItem {
	blocks, _ := decodeBlocks(w.GetBlocks()) // the text is still of use if a later version allows larger blocks
	return chat.PrivateItem{ID: w.GetId(), Kind: chat.PrivateKind(enumByte(w.GetKind())), Version: w.GetVersion(),
		Bot: chat.UID(w.GetBot()), BotName: w.GetBotName(), Date: w.GetDate(),
		Conversation: chat.ConversationID(w.GetConversation()), Thread: w.GetThread(), After: w.GetAfter(),
		Text: w.GetText(), Blocks: blocks, Seen: w.GetSeen(), Trigger: w.GetTrigger(), Form: decodeForm(w.GetForm()),
		State: chat.FormState(enumByte(w.GetState())), Submission: w.GetSubmission()}
}

func encodeForm(encoded chat.EncodedForm) *Form {
	if encoded == "" {
		return nil
	}
	f := encoded.Decode()
	w := &Form{Title: f.Title, Submit: f.Submit, Close: f.Close, Json: f.JSON, ExternalId: f.ExternalID,
		NotifyOnClose: f.NotifyOnClose, ClearOnClose: f.ClearOnClose, Root: f.Root, Below: f.Below}
	for _, field := range f.Fields {
		m := &FormField{Text: field.Text, Hint: field.Hint, Required: field.Required, Sends: field.Sends, Error: field.Error}
		if field.Button.Label != "" {
			m.Button = encodeButton(field.Button)
		}
		w.Fields = append(w.Fields, m)
	}
	return w
}

func decodeForm(w *Form) chat.EncodedForm {
	if w == nil {
		return ""
	}
	f := chat.Form{Title: w.GetTitle(), Submit: w.GetSubmit(), Close: w.GetClose(), JSON: w.GetJson(),
		ExternalID: w.GetExternalId(), NotifyOnClose: w.GetNotifyOnClose(), ClearOnClose: w.GetClearOnClose(),
		Root: w.GetRoot(), Below: w.GetBelow()}
	for _, m := range w.GetFields() {
		f.Fields = append(f.Fields, chat.FormField{Text: m.GetText(), Button: decodeButton(m.GetButton()), Hint: m.GetHint(),
			Required: m.GetRequired(), Sends: m.GetSends(), Error: m.GetError()})
	}
	return f.Encode()
}

func encodeInput(encoded chat.EncodedInput) *Input {
	if encoded == "" {
		return nil
	}
	in := encoded.Decode()
	w := &Input{Kind: InputKind(in.Kind), Multiple: in.Multiple, Initial: in.Initial, Placeholder: in.Placeholder,
		MinLength: in.MinLength, MaxLength: in.MaxLength, Min: in.Min, Max: in.Max, Type: in.Type}
	for _, o := range in.Options {
		w.Options = append(w.Options, &InputOption{Label: o.Label, Value: o.Value, Description: o.Description, Group: o.Group})
	}
	return w
}

// decodeInput omits an input of a later version, which leaves its control unavailable.
func decodeInput(w *Input) chat.EncodedInput {
	in := chat.Input{Kind: chat.InputKind(enumByte(w.GetKind())), Multiple: w.GetMultiple(), Initial: w.GetInitial(),
		Placeholder: w.GetPlaceholder(), MinLength: w.GetMinLength(), MaxLength: w.GetMaxLength(),
		Min: w.GetMin(), Max: w.GetMax(), Type: w.GetType()}
	if !in.Kind.Known() {
		return ""
	}
	for _, o := range w.GetOptions() {
		in.Options = append(in.Options,
			chat.InputOption{Label: o.GetLabel(), Value: o.GetValue(), Description: o.GetDescription(), Group: o.GetGroup()})
	}
	return in.Encode()
}

func encodeValues(encoded chat.EncodedValues) (w []*Value) {
	for _, items := range encoded.Decode() {
		w = append(w, &Value{Items: items})
	}
	return w
}

func decodeValues(w []*Value) chat.EncodedValues {
	values := make(chat.Values, len(w))
	for i, value := range w {
		values[i] = value.GetItems()
	}
	return values.Encode()
}

func checkValues(encoded chat.EncodedValues) error {
	if len(encoded) > MaxBody {
		return fmt.Errorf("values: %d bytes, at most %d", len(encoded), MaxBody)
	}
	values := encoded.Decode()
	if values.Encode() != encoded {
		return errors.New("values: malformed")
	}
	for _, items := range values {
		for _, item := range items {
			if err := longText("value", item); err != nil {
				return err
			}
		}
	}
	return nil
}
