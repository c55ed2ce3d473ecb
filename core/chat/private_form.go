package chat

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
)

// A form is a private item that a bot opens in response to an interaction. Submitting it is an interaction too, so it
// reaches the bot at most once. The form holds no values: the client keeps what the user typed until the form's state
// says that the bot has accepted it. While a submission awaits the bot's answer, the form can't be submitted or closed.

// FormBusy means that the bot has not yet answered the form's last submission.
// Rejected: wait for the answer, which takes at most about a minute.
const FormBusy Code = "E_FORM_BUSY"

const (
	// MaxFormBytes is the maximum length of EncodedForm.
	MaxFormBytes = 128 << 10
	// MaxFormFields is the maximum number of fields in a form, including those that are only text.
	MaxFormFields = 200

	// MaxLabelBytes is the maximum length of a form's title, the labels of its buttons and its external ID.
	MaxLabelBytes = 255
	// MaxFormErrorLength is the number of characters of an error that a form shows.
	MaxFormErrorLength = 300

	maxStackedForms = 3
)

// These labels say why a ChangeForm has failed with NotAllowed.
const (
	TriggerUsedLabel = "trigger-used"
	StackFullLabel   = "stack-full"
)

// FormState is how far a form has got.
type FormState uint8

// The states of a form.
const (
	FormOpen      FormState = iota
	FormSubmitted           // the bot has not answered yet
	FormAccepted            // the item remains so that a client can tell this from a form that has expired
)

// Form is the content of a form. All of its strings are plain text, except FormField.Text.
type Form struct {
	Title  string
	Submit string // the label of the button that submits the form, or empty if there is none
	Close  string // the label of the button that closes it, or empty for the client's default
	Fields []FormField

	// Only the bot reads the remaining fields.
	JSON          string // the form in Slack's format
	ExternalID    string // unique among the bot's open forms, or empty
	NotifyOnClose bool
	ClearOnClose  bool   // closing the form closes its whole stack
	Root, Below   uint64 // the forms at the bottom of its stack and directly below it. Apply sets them
}

// FormField is a paragraph of a form, a control, or both.
type FormField struct {
	Text     string // message markup, which precedes the control
	Button   Button // the control, unless its Label is empty
	Hint     string
	Required bool
	Sends    bool   // using the control sends a click
	Error    string // the bot's objection to the last submission
}

// CheckValue is like Input.CheckValue, but also rejects an empty value if the field is required.
func (f FormField) CheckValue(value []string) error {
	if f.Required && len(normalizeValue(value)) == 0 {
		return errors.New("this field is required")
	}
	return f.Button.Input.Decode().CheckValue(value)
}

// Check returns an error that names the first limit that the form exceeds.
func (f Form) Check() error {
	switch size := len(f.Encode()); {
	case size > MaxFormBytes:
		return fmt.Errorf("the form has %d bytes, but the limit is %d", size, MaxFormBytes)
	case len(f.Fields) > MaxFormFields:
		return fmt.Errorf("the form has %d fields, but the limit is %d", len(f.Fields), MaxFormFields)
	case f.Title == "" || max(len(f.Title), len(f.Submit), len(f.Close), len(f.ExternalID)) > MaxLabelBytes:
		return fmt.Errorf("the form needs a title, and its title, labels and ID can each have %d bytes", MaxLabelBytes)
	case !isPlainLine(f.Title+" "+f.Submit+" "+f.Close) || !validText(f.JSON+" "+f.ExternalID):
		return errors.New("the form is not valid UTF-8, or contains a control character")
	}
	for i, field := range f.Fields {
		if err := field.check(); err != nil {
			return fmt.Errorf("field %d: %w", i+1, err)
		}
	}
	return nil
}

func (f FormField) check() error {
	if !validText(f.Text) || !isPlainLine(f.Hint) || f.Error != "" {
		return errors.New("its text or hint is not valid")
	}
	if f.Button == (Button{}) {
		return nil
	}
	return f.Button.check()
}

// EncodedForm is the encoding of a Form, which keeps commands and items comparable.
type EncodedForm string

// Encode returns the encoding of the form.
func (f Form) Encode() EncodedForm { return EncodedForm(codec.Encode(f.fields)) }

// Decode is the inverse of Form.Encode. It returns the zero value for an empty or malformed encoding.
func (e EncodedForm) Decode() (f Form) {
	if codec.Decode(string(e), f.fields) != nil {
		return Form{}
	}
	return f
}

func (e EncodedForm) forUser() EncodedForm {
	if e == "" {
		return ""
	}
	f := e.Decode()
	return Form{Title: f.Title, Submit: f.Submit, Close: f.Close, Fields: f.Fields}.Encode()
}

func (f *Form) fields(v *codec.Visitor) {
	v.Text(&f.Title, &f.Submit, &f.Close, &f.JSON, &f.ExternalID)
	v.Bits(&f.NotifyOnClose, &f.ClearOnClose)
	v.Number(&f.Root, &f.Below)
	for i := range v.List(&f.Fields, 15) {
		field := &f.Fields[i]
		v.Text(&field.Text, &field.Hint, &field.Error)
		v.Bits(&field.Required, &field.Sends)
		field.Button.fields(v)
		v.Text(&field.Button.Input)
	}
}

func (p *PrivateItem) isOpenForm() bool { return p.Kind == PrivateForm && p.State != FormAccepted }

// stack returns the open forms that an interaction has led to, from the bottom up.
func (ps *PrivateItems) stack(trigger uint64) (forms []privateRecord) {
	for i := range ps.records {
		if r := &ps.records[i]; r.Trigger == trigger && r.isOpenForm() {
			forms = append(forms, *r)
		}
	}
	return forms
}

func (ps *PrivateItems) isOpen(id uint64) bool {
	r, _ := findRow(ps.records, rowKey{id})
	return r.isOpenForm()
}

func (ps *PrivateItems) isOnTop(form PrivateItem) bool {
	stack := ps.stack(form.Trigger)
	return stack[len(stack)-1].ID == form.ID
}

// FindExternal returns the ID of the bot's open form with this Form.ExternalID, or 0.
func (ps *PrivateItems) FindExternal(bot UID, externalID string) uint64 {
	for i := range ps.records {
		if r := &ps.records[i]; r.Bot == bot && r.externalID == externalID && externalID != "" {
			return r.ID
		}
	}
	return 0
}

// setErrors replaces the form's errors. Each value of list is a block ID and a message. A message that matches no field
// is shown for the whole form.
func (r *privateRecord) setErrors(list Values) {
	form := r.Form.Decode()
	for i := range form.Fields {
		form.Fields[i].Error = ""
	}
	var others []string
	for _, pair := range list[:min(len(list), MaxFormFields)] {
		if len(pair) != 2 {
			continue
		}
		message := SanitizeLine(pair[1], MaxFormErrorLength)
		isMeant := func(f FormField) bool { return f.Button.Input != "" && f.Button.BlockID == pair[0] }
		if i := slices.IndexFunc(form.Fields, isMeant); i >= 0 {
			form.Fields[i].Error = message
		} else {
			others = append(others, message)
		}
	}
	r.Text = strings.Join(others, " ")
	r.Form = form.Encode()
}

func (ps *PrivateItems) markSubmitted(id uint64, x execution) {
	r, _ := findRow(ps.records, rowKey{id})
	r.State = FormSubmitted
	r.Submission = x.at.Index
	r.setErrors(nil)
	ps.put(r, x.out)
}

// submitted returns the form that is waiting for the answer to an interaction.
func (ps *PrivateItems) submitted(in interactionRecord) (_ privateRecord, found bool) {
	r, _ := findRow(ps.records, rowKey{in.item})
	return r, r.State == FormSubmitted && r.Submission == in.id
}

// acceptSubmission closes the form that an interaction has submitted, if any.
func (ps *PrivateItems) acceptSubmission(in interactionRecord, out *Outcome) {
	if r, found := ps.submitted(in); found {
		ps.accept(r, out)
	}
}

func (ps *PrivateItems) accept(r privateRecord, out *Outcome) {
	r.State = FormAccepted
	r.Form = ""
	r.Text = ""
	r.externalID = ""
	ps.put(r, out)
}

// failSubmission reopens the form that a failed interaction has submitted, if any.
func (ps *PrivateItems) failSubmission(in interactionRecord, notice string, out *Outcome) {
	if r, found := ps.submitted(in); found {
		r.State = FormOpen
		r.Text = notice
		ps.put(r, out)
	}
}

// closeForm removes a form and those above it, and tells the bot if it has asked for that.
func (ps *PrivateItems) closeForm(x execution, r privateRecord) Code {
	form := r.Form.Decode()
	closed := slices.DeleteFunc(ps.stack(r.Trigger), func(other privateRecord) bool {
		return other.ID < r.ID && !form.ClearOnClose
	})
	if slices.ContainsFunc(closed, func(other privateRecord) bool { return other.State == FormSubmitted }) {
		return FormBusy
	}
	for _, other := range closed {
		ps.remove(other, x.out)
	}
	if lowest := closed[0]; form.NotifyOnClose || lowest.Form.Decode().NotifyOnClose {
		action := FormClosed
		if form.ClearOnClose || len(closed) > 1 {
			action = FormsCleared
		}
		ps.s.interactions.reportClosed(x, lowest.PrivateItem, action)
	}
	return OK
}

// FormOp is what a ChangeForm does.
type FormOp uint8

// The operations on forms. Those that start with Answer also acknowledge the submission Trigger.
const (
	OpenForm   FormOp = iota + 1 // starts a stack
	PushForm                     // adds to the stack in which Trigger happened
	UpdateForm                   // replaces the content of form ID
	AnswerWithPush
	AnswerWithUpdate
	AnswerWithErrors
	AnswerWithClear // accepts the submission, and closes the whole stack
)

// ChangeForm is a bot's command to open or change a form, or to answer a submission. An interaction can open or push one
// form, within a minute. The ID of a new form is the command's log index.
type ChangeForm struct {
	Op      FormOp
	Trigger uint64
	ID      uint64
	Version uint64 // unless it is 0, UpdateForm requires the form to have this version
	Form    EncodedForm
	Errors  EncodedValues // for AnswerWithErrors: pairs of a block ID and a message
}

func (c ChangeForm) info() Info {
	return Info{Kind: 169, Name: "changeform", Level: LevelPrivateItems, From: FromPosts, Rate: Writing,
		Bytes: len(c.Form) + len(c.Errors), Quiet: true}
}

func (c ChangeForm) fields(v *codec.Visitor) Command {
	v.Byte(&c.Op)
	v.Number(&c.Trigger, &c.ID, &c.Version)
	v.Text(&c.Form)
	v.Text(&c.Errors)
	return c
}

func (c ChangeForm) apply(s *State, x execution) {
	ps := &s.privateItems
	in, isClaimed := s.interactions.findClaimed(x.caller().uid, c.Trigger)
	switch {
	case c.Op < OpenForm || c.Op > AnswerWithClear:
		x.out.Result.Code = NotAllowed
	case c.Op <= AnswerWithUpdate && c.Form.Decode().Check() != nil:
		x.out.Result.Code = BadBlocks
	case c.Op == UpdateForm:
		r, _ := ps.findOwn(x.caller().uid, c.ID)
		x.out.Result.Code = ps.updateForm(x, c, r)
	case !isClaimed || (c.Op <= PushForm && in.isExpired(x.at)):
		x.out.Result.Code = InteractionExpired
	case c.Op <= PushForm:
		x.out.Result = ps.addForm(x, c, in)
	default:
		x.out.Result = ps.answerSubmission(x, c, in)
	}
}

func (ps *PrivateItems) addForm(x execution, c ChangeForm, in interactionRecord) Result {
	form := c.Form.Decode()
	form.Root = x.at.Index
	form.Below = 0
	r := privateRecord{user: in.user, time: x.at.Time, externalID: form.ExternalID, PrivateItem: PrivateItem{
		ID: x.at.Index, Kind: PrivateForm, Version: x.at.Index, Bot: in.bot, Date: x.at.Date,
		Conversation: in.conversation, Thread: in.thread, Trigger: in.id,
	}}
	if in.openedForm != 0 {
		return Result{Code: NotAllowed, Label: TriggerUsedLabel}
	}
	if c.Op != OpenForm {
		source, _ := ps.findOwn(in.bot, in.item)
		stack := ps.stack(source.Trigger)
		if source.Kind != PrivateForm || len(stack) == 0 {
			return Result{Code: ItemGone}
		} else if len(stack) >= maxStackedForms {
			return Result{Code: NotAllowed, Label: StackFullLabel}
		}
		r.Trigger = source.Trigger
		form.Root = stack[0].ID
		form.Below = stack[len(stack)-1].ID
	}
	if ps.FindExternal(in.bot, form.ExternalID) != 0 {
		return Result{Code: NameTaken}
	}
	r.Form = form.Encode()
	ps.s.interactions.noteOpenedForm(in, r.ID)
	ps.put(r, x.out)
	return Result{}
}

func (ps *PrivateItems) updateForm(x execution, c ChangeForm, r privateRecord) Code {
	form := c.Form.Decode()
	switch namesake := ps.FindExternal(r.Bot, form.ExternalID); {
	case !r.isOpenForm():
		return ItemGone
	case c.Version != 0 && c.Version != r.Version:
		return MessageChanged
	case namesake != 0 && namesake != r.ID:
		return NameTaken
	}
	old := r.Form.Decode()
	form.Root = old.Root
	form.Below = old.Below
	r.Form = form.Encode()
	r.Version = x.at.Index
	r.externalID = form.ExternalID
	ps.put(r, x.out)
	return OK
}

func (ps *PrivateItems) answerSubmission(x execution, c ChangeForm, in interactionRecord) (result Result) {
	r, found := ps.submitted(in)
	if !found {
		return Result{Code: ItemGone}
	}
	r.State = FormOpen
	switch c.Op {
	case AnswerWithUpdate:
		result.Code = ps.updateForm(x, c, r)
	case AnswerWithPush:
		if result = ps.addForm(x, c, in); result.Code == OK && ps.isOpen(r.ID) {
			ps.put(r, x.out)
		}
	case AnswerWithErrors:
		r.setErrors(c.Errors.Decode())
		ps.put(r, x.out)
	default:
		for _, form := range ps.stack(r.Trigger) {
			ps.accept(form, x.out)
		}
	}
	if result.Code == OK {
		ps.s.interactions.acknowledge(in.id)
	}
	return result
}
