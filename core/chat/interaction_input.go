package chat

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// A menu or input field is a Button with an Input. Apply checks every value against it, so a bot receives only the
// options that it offered, and only the users and rooms that the user can see.

// BadValue means that the value of a menu or form field is missing or invalid. `Result.Seq` is the field's index, and
// `Result.Label` is the reason.
// Rejected: correct that field.
const BadValue Code = "E_BAD_VALUE"

const (
	// MaxOptions is the maximum number of options of an Input, and of items in its value.
	MaxOptions = 100
	// MaxInputLength is the maximum number of characters in a text field.
	MaxInputLength = 3000
	// MaxValuesBytes is the maximum length of EncodedValues.
	MaxValuesBytes = 64 << 10
)

// InputKind determines how an Input is drawn, and what the items of its value are.
type InputKind uint8

// The kinds of input. Those from TextInput on occur only in forms.
const (
	SelectInput   InputKind = iota + 1 // an item is an InputOption.Value, as for the next three kinds
	OverflowInput                      // a menu of actions, which keeps no value
	RadioInput
	CheckboxesInput
	UserInput       // an account name
	RoomInput       // a room name, such as "#ops"
	PublicRoomInput // the name of a public room
	DateInput       // such as "2027-01-31"
	TimeInput       // such as "23:59"
	TextInput       // one line
	MultilineInput
	EmailInput
	URLInput
	IntegerInput
	DecimalInput
)

// Known reports whether this version supports the kind.
func (k InputKind) Known() bool { return SelectInput <= k && k <= DecimalInput }

// IsTyped reports whether the user types the value instead of choosing it.
func (k InputKind) IsTyped() bool { return k >= TextInput }

// Input describes the value of a menu or input field. All of its strings are plain text.
type Input struct {
	Kind        InputKind
	Multiple    bool // the value may have several items
	Options     []InputOption
	Initial     []string // the value until the user changes it
	Placeholder string
	// MinLength and MaxLength count characters. With Multiple, MaxLength counts items instead. Zero means no limit.
	MinLength, MaxLength uint64
	Min, Max             string // the limits of a number, or empty
	Type                 string // the bot's own name for the kind
}

// InputOption is one choice of an Input. Adjacent options with the same Group appear under that heading.
type InputOption struct{ Label, Value, Description, Group string }

// EncodedInput is the encoding of an Input, which keeps buttons comparable.
type EncodedInput string

// Encode returns the encoding of the input.
func (in Input) Encode() EncodedInput { return EncodedInput(codec.Encode(in.fields)) }

// Decode is the inverse of Input.Encode. It returns the zero value for an empty or malformed encoding.
func (e EncodedInput) Decode() (in Input) {
	if e == "" || codec.Decode(string(e), in.fields) != nil {
		return Input{}
	}
	return in
}

func (in *Input) fields(v *codec.Visitor) {
	v.Byte(&in.Kind)
	v.Flag(&in.Multiple)
	for i := range v.List(&in.Options, 4) {
		o := &in.Options[i]
		v.Text(&o.Label, &o.Value, &o.Description, &o.Group)
	}
	v.TextList(&in.Initial)
	v.Number(&in.MinLength, &in.MaxLength)
	v.Text(&in.Placeholder, &in.Min, &in.Max, &in.Type)
}

func (in Input) check() error {
	lines := []string{in.Placeholder, in.Min, in.Max, in.Type}
	texts := slices.Clone(in.Initial)
	for _, o := range in.Options {
		lines = append(lines, o.Label, o.Description, o.Group)
		texts = append(texts, o.Value)
	}
	switch {
	case !in.Kind.Known():
		return errors.New("unknown kind of input")
	case max(len(in.Options), len(in.Initial)) > MaxOptions:
		return fmt.Errorf("it has more than %d options", MaxOptions)
	case in.Kind <= CheckboxesInput && len(in.Options) == 0:
		return errors.New("it has no options")
	case slices.ContainsFunc(in.Options, func(o InputOption) bool { return o.Label == "" || o.Value == "" }):
		return errors.New("an option has no label or no value")
	case !isPlainLine(strings.Join(lines, " ")) || !validText(strings.Join(texts, " ")):
		return errors.New("a text is not valid UTF-8, or contains a control character")
	}
	return nil
}

func isPlainLine(text string) bool {
	return validText(text) && !strings.ContainsFunc(text, chars.IsControl)
}

// CheckValue returns an error for the user unless the value is valid or empty. It doesn't look up users and rooms.
func (in Input) CheckValue(value []string) error {
	value = normalizeValue(value)
	most := uint64(1)
	if in.Multiple {
		most = min(cmp.Or(in.MaxLength, MaxOptions), MaxOptions)
	}
	if uint64(len(value)) > most {
		return fmt.Errorf("choose at most %d", most)
	}
	for _, item := range value {
		if err := in.checkItem(item); err != nil {
			return err
		}
	}
	return nil
}

// normalizeValue removes blank and repeated items, and converts line endings.
func normalizeValue(value []string) (items []string) {
	for _, item := range value {
		item = strings.ReplaceAll(item, "\r\n", "\n")
		if strings.TrimSpace(item) != "" && len(items) <= MaxOptions && !slices.Contains(items, item) {
			items = append(items, item)
		}
	}
	return items
}

func (in Input) checkItem(item string) error {
	if in.Kind <= CheckboxesInput {
		isChosen := func(o InputOption) bool { return o.Value == item }
		return errorUnless(slices.ContainsFunc(in.Options, isChosen), "choose one of the options")
	}
	length := uint64(utf8.RuneCountInString(item))
	most := min(cmp.Or(in.MaxLength, MaxInputLength), MaxInputLength)
	switch {
	case !validText(item):
		return errors.New("enter valid UTF-8 without NUL characters")
	case in.Kind != MultilineInput && strings.ContainsAny(item, "\r\n"):
		return errors.New("enter a single line")
	case in.Kind.IsTyped() && length > most:
		return fmt.Errorf("enter at most %s", formatCount(int64(most), "character"))
	case length < in.MinLength:
		return fmt.Errorf("enter at least %d characters", in.MinLength)
	}
	return in.checkFormat(item)
}

func (in Input) checkFormat(item string) error {
	isWord := !strings.ContainsAny(item, " \t")
	switch in.Kind {
	case DateInput:
		return errorUnless(hasTimeLayout(item, time.DateOnly), "enter a date such as 2027-01-31")
	case TimeInput:
		return errorUnless(hasTimeLayout(item, "15:04"), "enter a time such as 09:30")
	case EmailInput:
		local, domain, _ := strings.Cut(item, "@")
		return errorUnless(isWord && local != "" && domain != "", "enter an email address")
	case URLInput:
		return errorUnless(isWord && isWebURL(item), "enter a URL that starts with https:// or http://")
	case IntegerInput, DecimalInput:
		return in.checkNumber(item)
	}
	return nil
}

func (in Input) checkNumber(item string) error {
	switch {
	case !isDecimal(item):
		return errors.New("enter a number")
	case in.Kind == IntegerInput && strings.Contains(item, "."):
		return errors.New("enter a whole number")
	case isDecimal(in.Min) && compareDecimals(item, in.Min) < 0:
		return fmt.Errorf("enter at least %.40s", in.Min)
	case isDecimal(in.Max) && compareDecimals(item, in.Max) > 0:
		return fmt.Errorf("enter at most %.40s", in.Max)
	}
	return nil
}

func isDecimal(text string) bool {
	digits := strings.Replace(strings.TrimPrefix(text, "-"), ".", "", 1)
	return digits != "" && strings.Trim(digits, "0123456789") == ""
}

// compareDecimals compares digits, because Apply must not use floating point.
func compareDecimals(a, b string) int {
	signA, wholeA, fractionA := splitDecimal(a)
	signB, wholeB, fractionB := splitDecimal(b)
	size := cmp.Or(cmp.Compare(len(wholeA), len(wholeB)), cmp.Compare(wholeA, wholeB), cmp.Compare(fractionA, fractionB))
	return cmp.Or(cmp.Compare(signA, signB), signA*size)
}

func splitDecimal(text string) (sign int, whole, fraction string) {
	digits, isNegative := strings.CutPrefix(text, "-")
	whole, fraction, _ = strings.Cut(digits, ".")
	whole = strings.TrimLeft(whole, "0")
	fraction = strings.TrimRight(fraction, "0")
	switch {
	case whole+fraction == "":
		return 0, "", ""
	case isNegative:
		return -1, whole, fraction
	}
	return 1, whole, fraction
}

func hasTimeLayout(text, layout string) bool {
	_, err := time.Parse(layout, text)
	return err == nil && len(text) == len(layout)
}

func isWebURL(text string) bool {
	return strings.HasPrefix(text, "https://") || strings.HasPrefix(text, "http://")
}

func errorUnless(ok bool, text string) error {
	if ok {
		return nil
	}
	return errors.New(text)
}

// Values holds the value of each control of a message or form, by index. Trailing empty values may be omitted.
type Values [][]string

// EncodedValues is the encoding of Values, which keeps commands comparable. Empty means no values.
type EncodedValues string

// At returns the value of control i.
func (vs Values) At(i int) []string {
	if i >= len(vs) {
		return nil
	}
	return vs[i]
}

// Encode returns the encoding of the values, without the trailing empty ones.
func (vs Values) Encode() EncodedValues {
	for len(vs) > 0 && len(vs[len(vs)-1]) == 0 {
		vs = vs[:len(vs)-1]
	}
	if len(vs) == 0 {
		return ""
	}
	return EncodedValues(codec.Encode(vs.fields))
}

// Decode is the inverse of Values.Encode. It returns nil for a malformed encoding.
func (e EncodedValues) Decode() (vs Values) {
	if codec.Decode(string(e), vs.fields) != nil {
		return nil
	}
	return vs
}

func (vs *Values) fields(v *codec.Visitor) {
	for i := range v.List((*[][]string)(vs), 1) {
		v.TextList(&(*vs)[i])
	}
}

// resolveValues returns the values of an interaction as its bot receives them. A submission needs every value to be
// valid. A click needs that only of its own control, and omits the invalid values of the others, which may be half typed.
func (c Interact) resolveValues(s *State, user *account, fields []FormField) (EncodedValues, Result) {
	if len(c.Values) > MaxValuesBytes {
		return "", Result{Code: TooLarge}
	}
	given := c.Values.Decode()
	resolved := make(Values, len(fields))
	for i, f := range fields {
		input := f.Button.Input.Decode()
		isClicked := !c.Submit && uint64(i) == c.Button
		if input.Kind == 0 || (input.Kind == OverflowInput && !isClicked) {
			continue
		}
		f.Required = (c.Submit && f.Required) || input.Kind == OverflowInput
		err := f.CheckValue(given.At(i))
		if err == nil {
			resolved[i], err = input.resolveNames(s, user, normalizeValue(given.At(i)))
		}
		if err != nil && (c.Submit || isClicked) {
			return "", Result{Code: BadValue, Seq: uint64(i), Label: err.Error()}
		}
	}
	return resolved.Encode(), Result{}
}

// resolveNames replaces the names of users and rooms with their IDs in decimal, which survive a rename.
func (in Input) resolveNames(s *State, user *account, items []string) ([]string, error) {
	for i, name := range items {
		switch in.Kind {
		case UserInput:
			a := s.seen(user, strings.TrimPrefix(name, "@"))
			if a == nil {
				return nil, fmt.Errorf("no user is named %.40q", name)
			}
			items[i] = strconv.FormatUint(uint64(a.uid), 10)
		case RoomInput, PublicRoomInput:
			v, _ := s.view(user, Where{Name: "#" + strings.TrimPrefix(name, "#")})
			if v.room == nil {
				return nil, fmt.Errorf("no room is named %.40q", name)
			} else if v.room.private && in.Kind == PublicRoomInput {
				return nil, errors.New("choose a public room")
			}
			items[i] = strconv.FormatUint(uint64(v.thread.id), 10)
		}
	}
	return normalizeValue(items), nil
}
