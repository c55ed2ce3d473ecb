package chat

// WithoutBackupChange replaces a device's change of backup-every or backup-keep with a command that Apply rejects with
// NotAllowed. Together, those settings would let an administrator's account delete every backup within seconds. The
// leader does this when it admits a command, because the rules of a closed level cannot change.
func WithoutBackupChange(cmd Command) (_ Command, changed bool) {
	if c, ok := cmd.(Set); ok && (c.Name == "backup-every" || c.Name == "backup-keep") {
		return Set{Name: ContinuousBackupName, Value: "off"}, true
	}
	return cmd, false
}
