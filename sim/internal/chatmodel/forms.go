package chatmodel

import (
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models menus and forms. Workloads use only the well-formed samples at its end, and values with at most one
// item that is not blank.

// locateInItem is locateInteraction for a private reply or form.
func (m *Model) locateInItem(in *Interaction) chat.Code {
	p := m.privateItem(in.command.Item)
	if p == nil || p.User != in.User || !m.isShown(p, Now) {
		return chat.ItemGone
	}
	item := p.At(Now)
	if item.Kind != chat.PrivateReply && item.Form == "" {
		return chat.ItemGone
	}
	in.Bot = p.Bot
	in.item = chat.PrivateItem{ID: item.ID, Kind: item.Kind, Version: item.Version, Date: item.Date, Blocks: item.Blocks,
		Form: item.Form}
	in.action = valueIf(in.command.Submit, chat.FormSubmission)
	if v := m.Conversation(item.Conversation); v != nil && v.Member(in.User, Now) != nil {
		in.in = v
		in.thread = item.Thread
	}
	if item.Kind == chat.PrivateForm {
		return chat.OK
	}
	_, _, code := m.findRecipient(in.User.UID, item.Conversation, 0)
	return code
}

// useItem checks a click on a private reply or form, or a submission.
func (m *Model) useItem(in *Interaction) chat.Code {
	c := in.command
	item := m.privateItem(c.Item).At(Now)
	stack := m.formStack(item.Trigger)
	switch {
	case item.State == chat.FormSubmitted:
		m.observer.RecordMark(coverage.SecondSubmissionRejected)
		return chat.FormBusy
	case item.Version != c.Version:
		return chat.MessageChanged
	case item.Kind == chat.PrivateReply:
		return m.useControl(in, chat.FieldsOf(item.Buttons()))
	case stack[len(stack)-1].At(Now).ID != item.ID:
		return chat.MessageChanged
	}
	return m.useControl(in, item.Form.Decode().Fields)
}

// useControl checks the control and values of an interaction, and records what its bot receives.
func (m *Model) useControl(in *Interaction, fields []chat.FormField) chat.Code {
	c := in.command
	if c.Submit && in.item.Kind != chat.PrivateForm {
		return chat.NoSuchButton
	} else if !c.Submit {
		if c.Button >= uint64(len(fields)) || !fields[c.Button].Sends {
			return chat.NoSuchButton
		}
		if in.button = fields[c.Button].Button; in.button.Style == chat.UnavailableControl && in.button.Input == "" {
			return chat.NoSuchButton
		}
	}
	values := make(chat.Values, len(fields))
	for i, f := range fields {
		value, isValid := m.resolveValue(in.User, f.Button.Input.Decode(), c.Values.Decode().At(i))
		isMissing := c.Submit && f.Required && value == nil
		if isMissing || (!isValid && (c.Submit || uint64(i) == c.Button)) {
			in.badField = uint64(i)
			return chat.BadValue
		}
		values[i] = value
	}
	in.values = values.Encode()
	return chat.OK
}

func (m *Model) resolveValue(user *Account, input chat.Input, value []string) (_ []string, isValid bool) {
	switch {
	case len(value) == 0 || input.Kind == 0:
		return nil, true
	case input.Kind == chat.SelectInput:
		isValid = slices.ContainsFunc(input.Options, func(o chat.InputOption) bool { return o.Value == value[0] })
		return valueIf(isValid, value), isValid
	case input.Kind != chat.UserInput:
		return value, true
	}
	if a := m.findVisible(user, value[0], Now); a != nil {
		return []string{strconv.FormatUint(uint64(a.UID), 10)}, true
	}
	return nil, false
}

// formStack returns the open forms that an interaction has led to, from the bottom up.
func (m *Model) formStack(trigger uint64) []*PrivateItem {
	return m.PrivateItems(func(_ *PrivateItem, item chat.PrivateItem) bool { return item.Form != "" && item.Trigger == trigger })
}

// withErrors replaces the errors of a form with pairs of a block ID and a message.
func withErrors(item chat.PrivateItem, errors chat.Values) chat.PrivateItem {
	form := item.Form.Decode()
	var general []string
	for i := range form.Fields {
		form.Fields[i].Error = ""
	}
	for _, pair := range slices.DeleteFunc(errors, func(pair []string) bool { return len(pair) != 2 }) {
		if i := slices.IndexFunc(form.Fields, func(f chat.FormField) bool { return f.Button.BlockID == pair[0] }); i >= 0 {
			form.Fields[i].Error = pair[1]
		} else {
			general = append(general, pair[1])
		}
	}
	item.Form = form.Encode()
	item.Text = strings.Join(general, " ")
	return item
}

func (m *Model) markSubmitted(in *Interaction) {
	m.observer.RecordMark(coverage.FormSubmitted)
	p := m.privateItem(in.item.ID)
	form := withErrors(p.At(Now), nil)
	form.State = chat.FormSubmitted
	form.Submission = in.ID()
	m.setItem(p, form)
}

// submittedBy returns the form that waits for the answer to an interaction, or nil.
func (m *Model) submittedBy(in *Interaction) *PrivateItem {
	p := m.privateItem(in.item.ID)
	return valueIf(p != nil && p.At(Now).State == chat.FormSubmitted && p.At(Now).Submission == in.ID(), p)
}

func (m *Model) acceptForm(p *PrivateItem) {
	m.observer.RecordMark(coverage.FormAccepted)
	form := p.At(Now)
	form.State = chat.FormAccepted
	form.Form = ""
	form.Text = ""
	m.setItem(p, form)
}

func (m *Model) closeForm(p *PrivateItem) chat.Code {
	item := p.At(Now)
	form := item.Form.Decode()
	closed := filter(m.formStack(item.Trigger), func(o *PrivateItem) bool { return form.ClearOnClose || o.At(Now).ID >= item.ID })
	if slices.ContainsFunc(closed, func(o *PrivateItem) bool { return o.At(Now).State == chat.FormSubmitted }) {
		return chat.FormBusy
	}
	lowest := closed[0].At(Now)
	for _, o := range closed {
		m.setItem(o, chat.PrivateItem{})
	}
	in := &Interaction{logRange: logRange{since: m.stamp.Index}, User: p.User, Bot: p.Bot, Time: m.stamp.Time,
		date: m.stamp.Date, action: chat.FormClosed,
		item: chat.PrivateItem{ID: lowest.ID, Kind: lowest.Kind, Version: lowest.Version, Date: lowest.Date, Form: lowest.Form}}
	if form.ClearOnClose || len(closed) > 1 {
		in.action = chat.FormsCleared
	}
	if (form.NotifyOnClose || lowest.Form.Decode().NotifyOnClose) && m.validateInteraction(in) == chat.OK {
		m.addInteraction(in)
	}
	return chat.OK
}

// claimedInteraction returns an interaction that a bot has claimed and that can have a response, or nil.
func (m *Model) claimedInteraction(bot *Account, id uint64) *Interaction {
	return firstMatch(m.Interactions(), func(in *Interaction) bool {
		return in.ID() == id && in.Bot == bot && in.Claimed() && in.action <= chat.FormSubmission
	})
}

func (m *Model) changeForm(bot *Account, c chat.ChangeForm) chat.Result {
	m.expected.checker = ofInteractions
	in := m.claimedInteraction(bot, c.Trigger)
	opens := c.Op == chat.OpenForm || c.Op == chat.PushForm
	switch p := m.privateItem(c.ID); {
	case c.Op == 0:
		return errorResult(chat.NotAllowed)
	case c.Form == "" && c.Op != chat.AnswerWithErrors && c.Op != chat.AnswerWithClear:
		return errorResult(chat.BadBlocks)
	case c.Op == chat.UpdateForm && (p == nil || p.Bot != bot || p.At(Now).Form == ""):
		return errorResult(chat.ItemGone)
	case c.Op == chat.UpdateForm && c.Version != 0 && c.Version != p.At(Now).Version:
		return errorResult(chat.MessageChanged)
	case c.Op == chat.UpdateForm:
		m.setItem(p, m.withContent(p.At(Now), c.Form))
		return chat.Result{}
	case in == nil || (opens && in.isLate(m.stamp)):
		return errorResult(chat.InteractionExpired)
	case opens:
		return m.addForm(in, c)
	}
	return m.answerSubmission(in, c)
}

func (m *Model) withContent(item chat.PrivateItem, content chat.EncodedForm) chat.PrivateItem {
	form := content.Decode()
	form.Root = item.Form.Decode().Root
	form.Below = item.Form.Decode().Below
	item.Form = form.Encode()
	item.Version = m.stamp.Index
	return item
}

func (m *Model) addForm(in *Interaction, c chat.ChangeForm) chat.Result {
	form := c.Form.Decode()
	form.Root = m.stamp.Index
	item := chat.PrivateItem{ID: m.stamp.Index, Kind: chat.PrivateForm, Version: m.stamp.Index, Bot: in.Bot.UID,
		Date: m.stamp.Date, Thread: in.thread, Trigger: in.ID()}
	if in.openedForm != 0 {
		return chat.Result{Code: chat.NotAllowed, Label: "trigger-used"}
	}
	if c.Op != chat.OpenForm {
		source := m.privateItem(valueIf(in.item.Kind == chat.PrivateForm, in.item.ID))
		if source == nil || len(m.formStack(source.At(Now).Trigger)) == 0 {
			return errorResult(chat.ItemGone)
		}
		item.Trigger = source.At(Now).Trigger
		stack := m.formStack(item.Trigger)
		if len(stack) == 3 {
			return chat.Result{Code: chat.NotAllowed, Label: "stack-full"}
		}
		form.Root = stack[0].At(Now).ID
		form.Below = stack[len(stack)-1].At(Now).ID
	}
	if in.in != nil {
		item.Conversation = in.in.ID
	}
	item.Form = form.Encode()
	in.openedForm = item.ID
	m.addItem(&PrivateItem{User: in.User, Bot: in.Bot, time: m.stamp.Time}, item)
	return chat.Result{}
}

func (m *Model) answerSubmission(in *Interaction, c chat.ChangeForm) chat.Result {
	p := m.submittedBy(in)
	if p == nil {
		return errorResult(chat.ItemGone)
	}
	item := p.At(Now)
	item.State = chat.FormOpen
	switch c.Op {
	case chat.AnswerWithUpdate:
		m.setItem(p, m.withContent(item, c.Form))
	case chat.AnswerWithErrors:
		m.setItem(p, withErrors(item, c.Errors.Decode()))
	case chat.AnswerWithPush:
		if r := m.addForm(in, c); r.Code != chat.OK {
			return r
		}
		m.setItem(p, valueIf(p.At(Now).ID != 0, item)) // the new form may have displaced it
	default:
		for _, form := range m.formStack(item.Trigger) {
			m.acceptForm(form)
		}
	}
	in.acknowledged = true
	return chat.Result{}
}

func sampleInput(id string, input chat.Input) chat.Button {
	return chat.Button{BlockID: id, ActionID: id, Label: id, Style: chat.UnavailableControl, Input: input.Encode()}
}

var sampleMenu = sampleInput("menu", chat.Input{Kind: chat.SelectInput,
	Options: []chat.InputOption{{Label: "A", Value: "a"}, {Label: "B", Value: "b"}}})

// SampleMenus returns the controls of SampleButtons, followed by a menu with the options "a" and "b".
func SampleMenus(text string) chat.EncodedBlocks {
	blocks, _ := SampleButtons(text).Decode()
	blocks.Buttons = append(blocks.Buttons, sampleMenu)
	return blocks.Encode()
}

// SampleForm returns a form whose fields are a button, a required text, a user, and the menu of SampleMenus.
func SampleForm(notifyOnClose, clearOnClose bool) chat.EncodedForm {
	return chat.Form{Title: "Incident", Submit: "Declare", JSON: "{}", NotifyOnClose: notifyOnClose, ClearOnClose: clearOnClose,
		Fields: []chat.FormField{
			{Button: chat.Button{BlockID: "more", Label: "More"}, Sends: true},
			{Button: sampleInput("title", chat.Input{Kind: chat.MultilineInput}), Required: true},
			{Button: sampleInput("lead", chat.Input{Kind: chat.UserInput})},
			{Button: sampleMenu, Sends: true},
		}}.Encode()
}
