-- The last two ids of three ticks. A type that rounds cannot keep both.
            SELECT {{id_expression}} AS id, tick > today AS is_future
            FROM least({{last_tick}}, greatest(1, {{clock_tick}})) AS today,
                pg_catalog.unnest(ARRAY[today - 1, today, {{last_tick}}]) AS tick,
                pg_catalog.generate_series(0, least(1, {{sequence_mask}})) AS back,
                LATERAL (SELECT tick * {{per_tick}} + {{sequence_mask}} - back AS claimed) AS positions
            ORDER BY claimed
