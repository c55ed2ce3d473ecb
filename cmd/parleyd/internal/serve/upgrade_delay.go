package serve

import (
	"cmp"
	"errors"
	"log/slog"
	"time"

	"parley/cmd/parleyd/internal/setup"
	"parley/core/replica"
	"parley/realnet/trust"
)

// upgradeDelay is the value of --upgrade-after. The server remembers it, because a restart without the flag would
// otherwise cause an upgrade that can't be undone.
type upgradeDelay struct{ given string }

const upgradeDelayName = "upgrade-after"

func (*upgradeDelay) Type() string { return "duration" }

func (d *upgradeDelay) String() string { return d.given }

func (d *upgradeDelay) Set(text string) error {
	if _, err := parseUpgradeDelay(text); err != nil {
		return err
	}
	d.given = text
	return nil
}

func parseUpgradeDelay(text string) (time.Duration, error) {
	if text == setup.Default {
		return replica.DefaultRaiseAfter, nil
	}
	var delay trust.Lifetime
	if err := delay.Set(text); err != nil {
		return 0, err
	}
	if time.Duration(delay) < replica.DefaultRaiseAfter {
		return 0, errors.New("expected at least 1d, such as 14d, or default. To upgrade sooner, run parleyd upgrade")
	}
	return time.Duration(delay), nil
}

// remember stores the flag, if it was passed.
func (d *upgradeDelay) remember(data string) error {
	switch d.given {
	case "":
		return nil
	case setup.Default:
		return setup.Remember(data, setup.Remembered{upgradeDelayName: ""})
	}
	return setup.Remember(data, setup.Remembered{upgradeDelayName: d.given})
}

// resolve returns the delay from the flag, or else the remembered or default one.
func (d *upgradeDelay) resolve(data string, log *slog.Logger) time.Duration {
	remembered, _ := setup.Recall(data) // addressMemory reports a corrupt file
	text := cmp.Or(d.given, remembered[upgradeDelayName], setup.Default)
	delay, err := parseUpgradeDelay(text)
	switch {
	case err != nil:
		log.Warn("ignoring the remembered --upgrade-after", "value", text, "err", err)
		return replica.DefaultRaiseAfter
	case text != setup.Default:
		log.Info("automatic upgrades are postponed; to undo that, pass --upgrade-after default", "upgrade-after", text)
	}
	return delay
}
