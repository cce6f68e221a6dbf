//! Prints numbers for new rows of a table that has switched to segments.
//!
//! `cargo run -p idgen-migrate --example segments -- ADDRESS NAME COUNT`

use idgen_migrate::segment::{Number, Segments};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [address, name, count] = &arguments[..] else {
        return Err("usage: segments ADDRESS NAME COUNT".into());
    };

    let segments = Segments::join(address, name).await?;
    for _ in 0..count.parse()? {
        match segments.next().await? {
            Number::Ours(number) => println!("{number}"),
            Number::Database => println!("DEFAULT"),
        }
    }
    Ok(())
}
