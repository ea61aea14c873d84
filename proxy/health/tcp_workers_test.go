package health

import (
	"testing"
	"time"
)

func TestCommandsInALoopConnectOnceAMinuteAfterABurst(t *testing.T) {
	var limit connectionLimit
	connections, start := 0, time.Now()
	for second := range 1 + 10*60 {
		if limit.take(start.Add(time.Duration(second) * time.Second)) {
			connections++
		}
		if want := map[int]int{9: 10, 59: 10, 600: 20}[second]; want != 0 && connections != want {
			t.Errorf("%d connections after %d s, want %d", connections, second, want)
		}
	}
}
