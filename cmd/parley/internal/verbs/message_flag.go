package verbs

import (
	"context"
	"errors"
	"strconv"

	"parley/internal/terminal/cluster"
)

// messageFlag is the value of a flag that takes a message number or "last". The zero value means no message.
type messageFlag struct {
	seq    uint64
	isLast bool
	// allowsZero is set for a position between messages, as in --since 0.
	allowsZero bool
}

func (f *messageFlag) Type() string { return "NUMBER" }

func (f *messageFlag) String() string {
	switch {
	case f.isLast:
		return "last"
	case f.seq == 0:
		return ""
	}
	return strconv.FormatUint(f.seq, 10)
}

func (f *messageFlag) Set(word string) error {
	seq, err := parseSeq(word)
	if err != nil && !(f.allowsZero && word == "0") {
		return errors.New("expected a message number or last")
	}
	f.seq = seq
	f.isLast = word == "last"
	return nil
}

func (f *messageFlag) isSet() bool { return f.isLast || f.seq != 0 }

// resolve returns the number of the message in the named conversation. key is the command's idempotency key, or "".
func (f *messageFlag) resolve(ctx context.Context, s *cluster.Session, name, key string) (uint64, error) {
	if !f.isLast {
		return f.seq, nil
	}
	_, seq, err := messageRef{name: name}.findOnce(ctx, s, key)
	return seq, err
}
