//! Sets the name under which programs find the shared library.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var("CARGO_CFG_TARGET_OS").is_ok_and(|system| system == "linux") {
        // `dlclose` must not unload the library, because its threads and its exit hook may remain.
        println!("cargo::rustc-cdylib-link-arg=-Wl,-soname,libidgen.so.0,-z,nodelete");
    }
}
