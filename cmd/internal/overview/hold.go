package overview

// The name and help of the flag that makes password, device and token commands also send chat.HoldScheduled.
const (
	HoldFlag  = "hold-scheduled"
	HoldUsage = "hold all the account's scheduled messages and reminders for review"
)

// Held returns the message that says how many of an account's scheduled items were held for review.
func Held(name string, items uint64) string {
	if items == 0 {
		return name + " has no pending scheduled messages or reminders"
	}
	return "held " + Count(int(items), "scheduled item") + ", which " + name + " can review with parley later"
}
