package wire

import (
	"errors"
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
)

// interactionCodecs encode, decode and validate the commands and queries for buttons and slash commands.
var interactionCodecs = []*callCodec{
	newCallCodec(
		func(c chat.Interact) *Call_Interact {
			return &Call_Interact{&Interact{In: encodeWhere(c.In), Seq: c.Seq, Version: c.Version, Button: c.Button,
				Command: c.Command, Text: c.Text, Date: c.Date,
				Thread: c.Thread, Item: c.Item, Submit: c.Submit, Values: encodeValues(c.Values)}}
		},
		func(w *Call) (chat.Interact, error) {
			m := w.GetInteract()
			return chat.Interact{In: decodeWhere(m.GetIn()), Seq: m.GetSeq(), Version: m.GetVersion(),
				Button: m.GetButton(), Command: m.GetCommand(), Text: m.GetText(), Date: m.GetDate(),
				Thread: m.GetThread(), Item: m.GetItem(), Submit: m.GetSubmit(), Values: decodeValues(m.GetValues())}, nil
		},
		func(c chat.Interact) error {
			return errors.Join(text("conversation", c.In.Name), text("command", c.Command), longText("text", c.Text),
				checkValues(c.Values))
		},
	),
	newCallCodec(
		func(c chat.HandleInteraction) *Call_HandleInteraction {
			return &Call_HandleInteraction{&HandleInteraction{Id: c.ID, Step: uint32(c.Step)}}
		},
		func(w *Call) (chat.HandleInteraction, error) {
			m := w.GetHandleInteraction()
			return chat.HandleInteraction{ID: m.GetId(), Step: chat.InteractionStep(enumByte(m.GetStep()))}, nil
		},
		noTextToCheck[chat.HandleInteraction],
	),
	newCallCodec(
		func(c chat.SetSlashCommand) *Call_SetSlashCommand {
			return &Call_SetSlashCommand{&SetSlashCommand{Command: encodeSlashCommand(c.Command), Remove: c.Remove}}
		},
		func(w *Call) (chat.SetSlashCommand, error) {
			m := w.GetSetSlashCommand()
			return chat.SetSlashCommand{Command: decodeSlashCommand(m.GetCommand()), Remove: m.GetRemove()}, nil
		},
		func(c chat.SetSlashCommand) error { return checkSlashCommand(c.Command) },
	),
	newCallCodec(
		func(replica.ListSlashCommands) *Call_ListSlashCommands {
			return &Call_ListSlashCommands{&ListSlashCommands{}}
		},
		func(*Call) (replica.ListSlashCommands, error) { return replica.ListSlashCommands{}, nil },
		noTextToCheck[replica.ListSlashCommands],
	),
}

func encodeSlashCommand(c chat.SlashCommand) *SlashCommand {
	return &SlashCommand{Name: c.Name, Description: c.Description, Hint: c.Hint, Bot: c.Bot}
}

func decodeSlashCommand(w *SlashCommand) chat.SlashCommand {
	return chat.SlashCommand{Name: w.GetName(), Description: w.GetDescription(), Hint: w.GetHint(), Bot: w.GetBot()}
}

func checkSlashCommand(c chat.SlashCommand) error {
	return texts("slash command", []string{c.Name, c.Description, c.Hint, c.Bot})
}

// EncodeSlashCommands converts the list of slash commands to its wire form.
func EncodeSlashCommands(l *replica.SlashCommandList) *SlashCommandList {
	if l == nil {
		return nil
	}
	w := &SlashCommandList{}
	for _, c := range l.Commands {
		w.Commands = append(w.Commands, encodeSlashCommand(c))
	}
	return w
}

// DecodeSlashCommands decodes and validates the list of slash commands.
func DecodeSlashCommands(w *SlashCommandList) (*replica.SlashCommandList, error) {
	list, err := decodeEach("slash commands", w.GetCommands(), func(m *SlashCommand) (chat.SlashCommand, error) {
		c := decodeSlashCommand(m)
		return c, checkSlashCommand(c)
	})
	return &replica.SlashCommandList{Commands: list}, err
}

func encodeBlocks(encoded chat.EncodedBlocks) *Blocks {
	if encoded == "" {
		return nil
	}
	blocks, _ := encoded.Decode() // Apply stores only valid blocks
	w := &Blocks{Json: blocks.JSON}
	for _, b := range blocks.Buttons {
		w.Buttons = append(w.Buttons, encodeButton(b))
	}
	return w
}

func decodeBlocks(w *Blocks) (chat.EncodedBlocks, error) {
	if w == nil {
		return "", nil
	}
	blocks := chat.Blocks{JSON: w.GetJson()}
	for _, b := range w.GetButtons() {
		blocks.Buttons = append(blocks.Buttons, decodeButton(b))
	}
	if err := blocks.Check(); err != nil {
		return "", fmt.Errorf("blocks: %w", err)
	}
	return blocks.Encode(), nil
}

func encodeButton(b chat.Button) *Button {
	c := b.Confirm
	return &Button{BlockId: b.BlockID, ActionId: b.ActionID, Label: b.Label, Value: b.Value, Url: b.URL,
		Style: ButtonStyle(b.Style), ConfirmTitle: c.Title, ConfirmText: c.Text, ConfirmYes: c.Yes, ConfirmNo: c.No,
		Input: encodeInput(b.Input)}
}

// decodeButton treats a style of a later version as an unavailable control.
func decodeButton(w *Button) chat.Button {
	return chat.Button{
		BlockID: w.GetBlockId(), ActionID: w.GetActionId(), Label: w.GetLabel(), Value: w.GetValue(), URL: w.GetUrl(),
		Style: min(chat.ButtonStyle(enumByte(w.GetStyle())), chat.UnavailableControl),
		Confirm: chat.Confirmation{
			Title: w.GetConfirmTitle(), Text: w.GetConfirmText(), Yes: w.GetConfirmYes(), No: w.GetConfirmNo(),
		},
		Input: decodeInput(w.GetInput()),
	}
}

func encodeInteraction(in *chat.Interaction) *Interaction {
	if in == nil {
		return nil
	}
	return &Interaction{Id: in.ID, Date: in.Date, User: uint64(in.User), UserName: in.UserName,
		Conversation: uint64(in.Conversation), Room: in.Room, Seq: in.Seq, Version: in.Version,
		Button: encodeButton(in.Button), Command: in.Command, Text: in.Text, Thread: in.Thread,
		Item: encodePrivateItem(in.Item), Action: uint32(in.Action), Values: encodeValues(in.Values)}
}

func decodeInteraction(w *Interaction) *chat.Interaction {
	if w == nil {
		return nil
	}
	return &chat.Interaction{ID: w.GetId(), Date: w.GetDate(), User: chat.UID(w.GetUser()), UserName: w.GetUserName(),
		Conversation: chat.ConversationID(w.GetConversation()), Room: w.GetRoom(), Seq: w.GetSeq(),
		Version: w.GetVersion(), Button: decodeButton(w.GetButton()), Command: w.GetCommand(), Text: w.GetText(),
		Thread: w.GetThread(), Item: decodePrivateItem(w.GetItem()), Action: chat.FormAction(enumByte(w.GetAction())),
		Values: decodeValues(w.GetValues())}
}
