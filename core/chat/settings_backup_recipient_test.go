package chat

import (
	"strings"
	"testing"
)

// Only an operator sets the keys for backups. They survive a restart, and a wrong value changes nothing
// and is not repeated.
func TestBackupRecipient(t *testing.T) {
	w := administeredAt(t, Upkeep)
	key := "age1" + strings.Repeat("q", 58)
	w.refused(dev("ada"), Set{"backup-recipient", key}, NotAllowed)
	equal(t, "set", w.operate(Set{"backup-recipient", key + "," + key}).Code, OK)
	w.refused(dev("ada"), Set{"backup-recipient", "off"}, NotAllowed)
	for _, bad := range []string{
		"", key[:61], key + ",", key[:30] + "\n" + key[31:], key + strings.Repeat(","+key, 4), "AGE-SECRET-KEY-1QQ",
	} {
		set := Set{"backup-recipient", bad}
		equal(t, bad, w.operate(set).Code, BadSetting)
		equal(t, "the error has the value", strings.Contains(set.Check().Error(), "SECRET"), false)
	}
	equal(t, "keys", w.reload().BackupRecipient(), key+","+key)
	equal(t, "off", w.operate(Set{"backup-recipient", "off"}).Code, OK)
	equal(t, "keys", w.reload().BackupRecipient(), "")
}

// Only an operator turns on continuous backup, from level 12 on, and it is never on without a recipient.
func TestContinuousBackupNeedsARecipient(t *testing.T) {
	on := Set{"backup-continuous", "on"}
	recipient := Set{"backup-recipient", "age1" + strings.Repeat("q", 58)}
	old := administeredAt(t, Level11)
	old.operated(recipient, OK)
	equal(t, "below its level", old.operate(on).Code, BadSetting)

	w := administeredAt(t, Level12)
	w.operated(on, BadSetting)
	w.operated(recipient, OK)
	w.refused(dev("ada"), on, NotAllowed)
	w.operated(on, OK)
	w.operated(Set{"backup-recipient", "off"}, BadSetting)
	equal(t, "setting", w.reload().Settings().ContinuousBackup, true)
	w.operated(Set{"backup-continuous", "off"}, OK)
	w.operated(Set{"backup-recipient", "off"}, OK)
}

// Post-quantum keys are accepted from level 14 on.
func TestPostQuantumBackupRecipient(t *testing.T) {
	key := "age1pq1" + strings.Repeat("q", 1952)
	four := Set{"backup-recipient", key + strings.Repeat(","+key, 3)}
	administeredAt(t, Level13).operated(Set{"backup-recipient", key}, BadSetting)
	w := administeredAt(t, Level14)
	w.operated(Set{"backup-recipient", key[:62]}, BadSetting)
	w.operated(four, OK)
	equal(t, "keys", w.reload().BackupRecipient(), four.Value)
}

// No setting about backups is open to an administrator's device.
func TestEveryBackupSettingIsForOperators(t *testing.T) {
	w := administeredAt(t, NewestLevel)
	for _, s := range w.s.DescribeSettings() {
		if strings.HasPrefix(s.Name, "backup-") {
			admitted, _ := WithoutBackupChange(Set{s.Name, s.Value})
			w.refused(dev("ada"), admitted, NotAllowed)
		}
	}
}
