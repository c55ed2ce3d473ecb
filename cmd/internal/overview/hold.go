package overview

// The flag with which password, device and token commands also send chat.HoldScheduled.
const (
	HoldFlag  = "hold-scheduled"
	HoldUsage = "hold all the account's scheduled messages and reminders for review"
)

// Held reports how many of an account's scheduled items were held.
func Held(name string, items uint64) string {
	if items == 0 {
		return name + " has no pending scheduled messages or reminders"
	}
	return "held " + Count(int(items), "scheduled item") + ", which " + name + " can review with parley later"
}
