//! The snowflakes of popular Java libraries. This crate decodes them, but does not generate them.

use idgen_core::IdScheme;
use idgen_core::layout::{Field, Kind, Layout};
use idgen_snowflake::Twitter;

use crate::format::Format;
use crate::habits::{FEW_NODES, FROM_ZERO, within};
use crate::presets::{SIGNED, millis, tick};

const TWITTER_EPOCH: i64 = 1_288_834_974_657;

/// Seata puts the node id above the time.
const SEATA: Layout = Layout::new(
    64,
    &[
        Field::new(Kind::Unused, 1),
        Field::new(Kind::Node, 10),
        tick(41),
        Field::new(Kind::Sequence, 12),
    ],
);

pub(crate) static JAVA: &[Format] = &[
    // This entry stands for every copy of Twitter's code, so it is older than Hutool itself.
    Format::of(millis("hutool", Twitter::LAYOUT, TWITTER_EPOCH))
        .weight(14.0)
        .since(2012)
        .copied()
        .nodes(FEW_NODES)
        .sequences(FROM_ZERO)
        .described(
            "Hutool, or another library that has kept Twitter's epoch",
            "github.com/dromara/hutool, Snowflake.java",
        ),
    // The node id is a hash of the MAC address and the process id. The datacenter is 1 if there is
    // no network interface, and 0 if it has no address. Each tick starts at sequence 1 or 2.
    Format::of(millis("mybatis-plus", Twitter::LAYOUT, TWITTER_EPOCH))
        .weight(4.0)
        .since(2016)
        .copied()
        .nodes(&[within(0..=63, 0.15)])
        .sequences(&[within(1..=2, 0.8), within(3..=7, 0.12), within(0..=63, 0.06)])
        .described(
            "MyBatis-Plus: Twitter's epoch, with a node id from the machine and the process",
            "github.com/baomidou/mybatis-plus, Sequence.java",
        ),
    // The default node id is 0, and the ticks start at sequence 0 and 1 in turn.
    Format::of(millis("shardingsphere", SIGNED, 1_477_958_400_000))
        .weight(4.0)
        .copied()
        .running()
        .nodes(&[within(0..=0, 0.65), within(0..=7, 0.2)])
        .sequences(&[within(0..=1, 0.85), within(2..=7, 0.08), within(0..=63, 0.05)])
        .described(
            "Apache ShardingSphere; the time is that of the server's zone, not UTC",
            "Apache ShardingSphere, SnowflakeKeyGenerateAlgorithm.java",
        ),
    // Node ids are handed out from 0. The sequence keeps counting across ticks, and restarts only
    // after half of its range.
    Format::of(millis("cosid", SIGNED, 1_577_203_200_000))
        .weight(2.0)
        .since(2021)
        .copied()
        .running()
        .nodes(FEW_NODES)
        .sequences(&[within(0..=31, 0.1), within(0..=255, 0.25), within(0..=2_047, 0.62)])
        .described(
            "CosId, a Java library",
            "github.com/Ahoo-Wang/CosId, MillisecondSnowflakeId.java",
        ),
    // Seata reads the clock once, and then counts up through the sequence and the tick.
    Format::of(millis("seata", SEATA, 1_588_435_200_000))
        .weight(2.0)
        .since(2021)
        .copied()
        .nodes(&[within(0..=7, 0.15)])
        .described(
            "Apache Seata; the time is when the process started, not when it made the id",
            "github.com/apache/incubator-seata, IdWorker.java",
        ),
];
