package config_test

import (
	"fmt"
	"log"

	"github.com/quorate/quorate/config"
)

func ExampleLoad() {
	cfg, err := config.Load(config.Source{
		Env: []string{"QUORATE_REPLICA__NAME=lb1", "QUORATE_TRAFFIC__TIMEOUTS__IDLE=20s"},
		Set: []string{"traffic.timeouts.idle=30s"}, // overrides the environment
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(cfg.Replica.Name, cfg.Traffic.Timeouts.Idle)

	_, err = config.Load(config.Source{Set: []string{"log.level=loud"}})
	fmt.Println(err)
	// Output:
	// lb1 30s
	// --set: log.level: loud: must be debug, info, warn or error
	// configuration: 1 error
}
