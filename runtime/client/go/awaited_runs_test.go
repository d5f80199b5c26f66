package troupe

import (
	"fmt"
	"testing"
	"time"

	"troupe.example/troupe/api"
)

func runWithKey(key any) *Run { return (&Job{Name: "job"}).Run(fmt.Sprint(key)) }

func endOf(wait *runWait, summary *api.TasksRunFacts) []api.TasksEndedRun {
	return []api.TasksEndedRun{{Job: "job", Run: wait.run.name, Summary: summary}}
}

func isDone(wait *runWait) bool {
	select {
	case <-wait.done:
		return true
	default:
		return false
	}
}

func TestCallsCarryOnlyTheChangesOfManyWaits(t *testing.T) {
	runs, sent := newAwaitedRuns(), map[string]int{}
	var waits []*runWait
	for key := 0; key < 10_000; key++ {
		waits = append(waits, runs.begin(runWithKey(key), ""))
	}
	for call, isDue := runs.resetCall(), true; isDue; call, isDue = runs.addingCall() {
		if len(call.Add) != maxAwaitChanges {
			t.Fatalf("a call adds %d runs", len(call.Add))
		}
		for _, run := range call.Add {
			sent[run.Run]++
		}
	}
	if len(sent) != len(waits) || runs.serial != 10 {
		t.Fatalf("%d calls have added %d runs", runs.serial, len(sent))
	}
	runs.replied(*runs.waitingCall(time.Second).Serial, endOf(waits[7], &api.TasksRunFacts{}))
	call := runs.waitingCall(time.Second)
	if !isDone(waits[7]) || len(call.Add) != 0 || len(call.Remove) != 1 || call.Remove[0].Run != "k-7" {
		t.Fatalf("after one end, the call is %+v", call)
	}
	for _, wait := range waits[:1500] {
		runs.finish(wait, endedRun{}, errTimedOut)
	}
	first, second := runs.waitingCall(time.Second), runs.waitingCall(time.Second)
	if len(first.Remove) != 1000 || first.WaitMs != 0 || len(second.Remove) != 499 || second.WaitMs != 1000 {
		t.Fatalf("the calls remove %d and %d runs, and wait %d and %d ms",
			len(first.Remove), len(second.Remove), first.WaitMs, second.WaitMs)
	}
}

func TestAnEarlierCallEndsAWaitOnlyIfItCannotBeOutdated(t *testing.T) {
	for _, each := range []struct {
		name                   string
		isRepeated, hasSummary bool
		ends                   bool
	}{
		{"a new run has ended", false, true, true},
		{"the run may have been started since", false, false, false},
		{"the run may have been repaired since", true, true, false},
	} {
		runs := newAwaitedRuns()
		earlier := runs.begin(runWithKey(each.isRepeated), "")
		waiting := runs.waitingCall(time.Second)
		runs.finish(earlier, endedRun{}, nil)
		wait := runs.begin(runWithKey(true), "")
		runs.addingCall()
		var summary *api.TasksRunFacts
		if each.hasSummary {
			summary = &api.TasksRunFacts{}
		}
		runs.replied(*waiting.Serial, endOf(wait, summary))
		if _, asksAgain := runs.addingCall(); isDone(wait) != each.ends || asksAgain == each.ends {
			t.Errorf("%s: the wait is done: %t; the client asks again: %t", each.name, isDone(wait), asksAgain)
		}
	}
}
