//go:build linux && (slow || nightly)

package main

import (
	"os"
	"testing"

	"parley/cmd/parleystorm/internal/storm"
	"parley/internal/testing/tier"
)

// These runs in virtual time follow a fixed plan instead of drawing one from a seed.

// The claims about a bucket survive the rounds that take the least time. Seeds play the others.
func TestBackupClaimsHold(t *testing.T) {
	tier.Slow(t)
	const rounds = "crash-loop|clean-stop|restore-|flip-segment-verify|delete-everything-now"
	report(t, runVirtual(t, 1, storm.BackupDamagePlan(1, rounds)), true)
}

// Every point that backup list offers survives the changes of settings, or its loss is reported.
func TestBackupOffersHold(t *testing.T) {
	tier.Slow(t)
	const rounds = "administrator|shorter-schedule|no-key|delete-earlier-full-backup|flip-earlier-segment|delete-everything-wait"
	report(t, runVirtual(t, 2, storm.BackupDamagePlan(2, rounds)), true)
}

// A cluster is restored from an encrypted, scheduled backup in a bucket. None of storm.FixedSeeds does that.
func TestRestoreFromBucket(t *testing.T) {
	tier.Slow(t)
	report(t, runVirtual(t, 1, storm.BucketRestorePlan()), false)
}

// Weekly reminders keep their local time across the change to summer time, and each occurrence comes once.
func TestWeeklyReminderAcrossSummerTime(t *testing.T) {
	tier.Slow(t)
	result := runVirtual(t, 0, storm.WeeklyReminderPlan())
	if result.Err != nil {
		t.Fatalf("%v\n%s\nThe history, the logs and the data are in %s", result.Err, result.Story(), result.Dir)
	}
	t.Log("\n", result.Story())
	if err := os.RemoveAll(result.Dir); err != nil {
		t.Error(err)
	}
}

// BenchmarkRestingTeam measures how much faster than real time a storm runs whose clients rest for an hour: each acts
// about once a minute. The founding, the last reading and the judge are included.
func BenchmarkRestingTeam(b *testing.B) {
	all := storm.NewTally()
	rest := func(t *testing.T) {
		result := runVirtual(t, 1, storm.RestingPlan())
		all.Add(result)
		report(t, result, false)
	}
	for b.Loop() {
		// A bubble needs a testing.T.
		if !testing.RunTests(
			func(_, _ string) (bool, error) { return true, nil }, []testing.InternalTest{{Name: b.Name(), F: rest}},
		) {
			b.Fatal("the storm has failed")
		}
	}
	b.ReportMetric(all.Speedup(), "x-real-time")
}
