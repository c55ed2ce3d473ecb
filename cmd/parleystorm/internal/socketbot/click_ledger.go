package socketbot

import (
	"fmt"
	"time"
)

const (
	// ClickLife is the documented time within which a server may send a click to the bot.
	ClickLife = time.Minute
	// ToldWithin is how long a healthy cluster may take to tell the user that a click has failed.
	ToldWithin = ClickLife + 15*time.Second

	// minAcknowledged is enough acknowledgements that the injected faults can't have lost all of them.
	minAcknowledged = 20
)

// ClickLedger checks that a click reaches the bot at most once and never late, and that otherwise its user is told. Each
// button is clicked once or double-clicked, so a click has the number of its button. The zero value is ready for use.
type ClickLedger struct {
	clicks []click // indexed by number - 1
}

type click struct {
	made, arrived  time.Time
	isAccepted     bool
	isAcknowledged bool
}

// Clicked records that the user is clicking the next button, and returns its number.
func (l *ClickLedger) Clicked(now time.Time) (number int) {
	l.clicks = append(l.clicks, click{made: now})
	return len(l.clicks)
}

// Accepted records that the server accepted a click as new. Only one click of a double click may be accepted.
func (l *ClickLedger) Accepted(number int) error {
	c := &l.clicks[number-1]
	if c.isAccepted {
		return fmt.Errorf("double click %d was counted twice", number)
	}
	c.isAccepted = true
	return nil
}

// Arrived records a click's envelope on a socket that the bot began to open at the time dialled. The network may have
// delayed the envelope, but by less than Shortly, because the bot closes a silent socket.
func (l *ClickLedger) Arrived(now, dialled time.Time, number int, acknowledges bool) error {
	if number < 1 || number > len(l.clicks) {
		return fmt.Errorf("click %d has arrived, but nobody clicked that button", number)
	}
	c := &l.clicks[number-1]
	switch deadline := c.made.Add(ClickLife); {
	case !c.arrived.IsZero():
		return fmt.Errorf("click %d has arrived again, after first arriving at %s", number, formatTime(c.arrived))
	case dialled.After(deadline), now.After(deadline.Add(Shortly)):
		return fmt.Errorf("click %d has arrived late, after %v", number, now.Sub(c.made))
	}
	c.arrived = now
	c.isAcknowledged = acknowledges
	return nil
}

// Arrivals returns the number of clicks that have reached the bot.
func (l *ClickLedger) Arrivals() (n int) {
	for _, c := range l.clicks {
		if !c.arrived.IsZero() {
			n++
		}
	}
	return n
}

// Compare checks the notices that the user has received once every click has expired: that a click was dropped, or
// that the bot did not answer. It compares totals, because a notice doesn't identify its button. A lost envelope may
// get either notice, and a lost acknowledgement gets the second.
func (l *ClickLedger) Compare(dropped, unanswered int) error {
	var accepted, acknowledged int
	for i, c := range l.clicks {
		if !c.isAccepted && !c.arrived.IsZero() {
			return fmt.Errorf("click %d was rejected, but reached the bot", i+1)
		}
		if c.isAccepted {
			accepted++
		}
		if c.isAcknowledged {
			acknowledged++
		}
	}
	arrived := l.Arrivals()
	switch told := dropped + unanswered; {
	case dropped > accepted-arrived:
		return fmt.Errorf("the user was told that %d clicks will not run, but only %d did not arrive", dropped, accepted-arrived)
	case told < accepted-acknowledged:
		return fmt.Errorf("%d clicks were not acknowledged, but the user was told of only %d", accepted-acknowledged, told)
	case told > accepted, told == accepted && acknowledged >= minAcknowledged:
		return fmt.Errorf("the user was told of %d failures, but %d of %d clicks were acknowledged", told, acknowledged, accepted)
	}
	return nil
}
