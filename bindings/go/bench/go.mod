module idgen.invalid/idgen/bench

go 1.27

require (
	github.com/bwmarrin/snowflake v0.3.0
	github.com/google/uuid v1.6.0
	github.com/oklog/ulid/v2 v2.1.2
	github.com/sony/sonyflake v1.3.0
	github.com/sony/sonyflake/v2 v2.2.0
	idgen.invalid/idgen v0.0.0
)

replace idgen.invalid/idgen => ../
