package sample

import (
	"testing"

	"parley/internal/testing/tier"
)

func TestPlain(t *testing.T)   { t.Log("size", tier.Size(1, 2)) }
func TestSlow(t *testing.T)    { tier.Slow(t) }
func TestNightly(t *testing.T) { tier.Nightly(t, "disks") }
func TestTool(t *testing.T)    { tier.Tool(t, "no-such-program") }

func TestSample(t *testing.T) {
	tier.Again(t, "slow")
	t.Log("size", tier.Sample(t, 3, 4))
}

func TestForgottenSample(t *testing.T) { tier.Sample(t, 3, 4) }
