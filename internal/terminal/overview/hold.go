package overview

// HeldMessage returns the message that says how many of an account's scheduled items were held for review.
func HeldMessage(name string, items uint64) string {
	if items == 0 {
		return name + " has no pending scheduled messages or reminders"
	}
	return "held " + Count(int(items), "scheduled item") + ", which " + name + " can review with parley later"
}
